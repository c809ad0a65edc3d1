from .directory import RunDirectoryError as RunDirectoryError
from .record_tables.record_writer import RecordWriter as RecordWriter
from .trackers import open_observers as open_observers
from .trained.synthetic import GenerationError as GenerationError
from .trained.synthetic import Synthetic as Synthetic
from .writer import RunWriter as RunWriter
