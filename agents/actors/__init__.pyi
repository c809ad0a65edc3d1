from .plan import HostPlan as HostPlan
