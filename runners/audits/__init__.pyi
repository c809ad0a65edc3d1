from .auc import Strength as Strength
from .audit import audit_batches as audit_batches
from .findings import Finding as Finding
from .page import audit_lines as audit_lines
