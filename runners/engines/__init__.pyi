from . import cluster as cluster
from .local.simulation import Simulation as Simulation
from .observation import Engine as Engine
from .observation import PlayerArrays as PlayerArrays
from .observation import PlayerView as PlayerView
from .published import NoBatchesError as NoBatchesError
