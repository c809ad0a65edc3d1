from .closed_form import FleetClosedForm as FleetClosedForm
from .game import synthetic_fleet as synthetic_fleet
from .graphs import ARRAY_GRAPHS as ARRAY_GRAPHS
from .graphs import array_graph as array_graph
from .prediction import FleetSchedule as FleetSchedule
from .prediction import predict_fleet as predict_fleet
from .support import NoShortcutError as NoShortcutError
