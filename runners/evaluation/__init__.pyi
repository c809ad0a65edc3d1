from .diagnosing import diagnose as diagnose
from .outcome import Measurement as Measurement
from .outcome import Record as Record
