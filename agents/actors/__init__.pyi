from .plan import Failure as Failure
from .plan import HostPlan as HostPlan
from .plan import Report as Report
