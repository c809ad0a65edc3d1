from .directory import NewerVersionError as NewerVersionError
from .growing_table import RecordsError as RecordsError
from .journal import read_journal as read_journal
from .paths import StorageError as StorageError
