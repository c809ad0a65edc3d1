"""Which version of the suite, and which of its tasks, a command plays."""

from collections.abc import Sequence
from pathlib import Path

from ...topology import require_name
from .directory import stored_version
from .results import read_results
from .suite import VERSIONS, BenchmarkError, Suite, load_suite


def select(
    version: int | None, tasks: Sequence[str], against: Path | None, out: Path | None
) -> tuple[Suite, list[str]]:
    """Returns the suite and the names of the tasks to play, in the suite's order.

    Without a `version`, it is that of the directory `out`, or else that of the results `against`, or else the newest
    one that has all `tasks`. A command that was written for an earlier version therefore needs no further argument.

    Raises:
        ValueError: the version or a task does not exist, or a task belongs to another version.

    >>> suite, names = select(None, ["heart-disease", "census"], None, None)
    >>> suite.version, names
    (1, ['census', 'hospitals'])
    """
    known = {one: [*load_suite(one).tasks, *load_suite(one).aliases] for one in VERSIONS}
    for name in tasks:
        require_name("task", name, dict.fromkeys(name for names in known.values() for name in names))
    if version is None and out is not None:
        version = stored_version(out)
    if version is None and against is not None:
        version = read_results(against).suite
    if version is None:
        version = max((one for one in VERSIONS if set(tasks) <= set(known[one])), default=VERSIONS[-1])
    suite = load_suite(version)
    for name in tasks:
        if name not in known[version]:
            other = max(one for one in VERSIONS if name in known[one])
            raise BenchmarkError(
                f"the task {name} belongs to suite version {other}, but the other arguments select version {version}; "
                "play it with a separate command"
            )
    wanted = {suite.aliases.get(name, name) for name in tasks}
    return suite, [name for name, task in suite.tasks.items() if (name in wanted if wanted else task.default)]
