from .diagnosis.outcomes import diagnose as diagnose
from .diagnosis.signatures import Signature as Signature
from .monitor import Record as Record
from .quality.examiner import Measurement as Measurement
