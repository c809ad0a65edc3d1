from .checkpoints import CheckpointError as CheckpointError
from .checkpoints import CheckpointStore as CheckpointStore
from .directory import NewerVersionError as NewerVersionError
from .growing_table import GrowingTable as GrowingTable
from .growing_table import RecordsError as RecordsError
from .journal import Journal as Journal
from .journal import read_journal as read_journal
from .paths import StorageError as StorageError
