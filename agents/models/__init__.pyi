from . import neural as neural
from .accounting import GradientAccountant as GradientAccountant
from .accounting import PrivacyPlan as PrivacyPlan
from .protocol import Accountant as Accountant
from .sampling import allocate as allocate
from .sampling import minibatches as minibatches
