from .diagnosis import diagnose as diagnose
from .examiner import Measurement as Measurement
from .monitor import Record as Record
from .signatures import Signature as Signature
