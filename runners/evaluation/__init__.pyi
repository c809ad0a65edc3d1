from .diagnosis.outcomes import diagnose as diagnose
from .diagnosis.signatures import Signature as Signature
from .quality.examiner import Measurement as Measurement
from .trace import Record as Record
