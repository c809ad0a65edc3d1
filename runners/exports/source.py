"""Opens an argument that may be a run or a study."""

from ..runs.run import Run, read_run
from ..storage.paths import reaching
from ..storage.stored import Stored, directory_of, holds_study
from ..studies.directory import read_study
from ..studies.results import Study


def run_or_study(source: Stored, most: int | None = None) -> Run | Study:
    """Returns a `Run` or a `Study` as it is, and reads a directory. For `most` see `read_run`."""
    if isinstance(source, Run | Study):
        return source
    where = directory_of(source, "a Run or a Study")
    with reaching(where, "read"):
        is_study = holds_study(where)
    return read_study(where) if is_study else read_run(where, most)
