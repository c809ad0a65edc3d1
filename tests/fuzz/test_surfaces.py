"""Every way into the package for data that nobody vouches for, with inputs that nobody would write."""

from functools import partial
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings

import nashgossip.topology
from nashgossip.runners.storage.file_names import require_file_name

from .attempts import Leak, Surface, attempt
from .test_checkpoints import SURFACES as CHECKPOINTS
from .test_data_files import SURFACES as DATA_FILES
from .test_directories import SURFACES as DIRECTORIES
from .test_experiments import SURFACES as EXPERIMENTS
from .test_graphs import SURFACES as GRAPHS
from .test_messages import SURFACES as MESSAGES

SURFACES = [*MESSAGES, *EXPERIMENTS, *GRAPHS, *CHECKPOINTS, *DIRECTORIES, *DATA_FILES]
FEW = {"games of experiments": 10, "command lines": 5} | {
    "figures of studies": 4,
    "links in runs": 4,
    "two writers": 6,
}


def check(surface: Surface, inputs: int) -> None:
    """Tries the same inputs each time; a longer search is that of tests/tools/fuzz.py."""

    @settings(max_examples=inputs, database=None, deadline=None, suppress_health_check=list(HealthCheck))
    @given(surface.inputs)
    def run(data: object) -> None:
        attempt(surface, data)

    run()


@pytest.mark.slow
@pytest.mark.parametrize("surface", SURFACES, ids=lambda s: s.name)
def test_an_input_is_accepted_or_refused_by_name(surface: Surface) -> None:
    check(surface, FEW.get(surface.name, 30))


def _escape(given: object, folder: Path) -> None:
    (folder.parent / "out").touch()


def _raise(error: Exception, given: object, folder: Path) -> None:
    raise error


def _loop(given: object, folder: Path) -> None:
    while True:
        pass


def _fill(given: object, folder: Path) -> None:
    bytearray(1 << 40)


_PACKAGE_FILE = str(Path(nashgossip.topology.__file__).with_name("generators.py"))


def _inside(line: str, given: object, folder: Path) -> None:
    """Runs a line as one of a file of the package, in which no `raise` statement stands there."""
    exec(compile(line, _PACKAGE_FILE, "exec"))


@pytest.mark.parametrize(
    ("enter", "told"),
    [
        (_escape, "written outside the folder"),
        (partial(_raise, KeyError("x")), "KeyError"),
        (partial(_raise, OSError("x")), "OSError"),
        (lambda given, folder: int("x"), "ValueError"),
        (lambda given, folder: [].index(1), "ValueError"),
        (partial(_inside, "int('x')"), "ValueError: invalid literal"),
        (partial(_inside, "[].index(1)"), "ValueError"),
        (partial(_inside, "a, b = [1]"), "ValueError: not enough values"),
        (partial(_inside, "list(zip([1], [], strict=True))"), "ValueError: zip"),
        (partial(_inside, "open('nowhere')"), "FileNotFoundError"),
        (_loop, "still at it"),
        (_fill, "MemoryError"),
    ],
)
def test_what_would_be_a_defect_is_seen(enter: object, told: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """An error by accident, a hang, a blow-up and a file elsewhere are told apart from a refusal."""
    monkeypatch.setattr("tests.fuzz.attempts.BUDGET_S", 0.2, raising=False)
    surface = Surface("broken", SURFACES[0].inputs, enter)  # type: ignore[arg-type]
    with pytest.raises(Leak, match=told):
        attempt(surface, None)


def test_what_the_package_raises_is_named() -> None:
    """The control of the control: a `ValueError` that the package raises has no class of its own."""
    surface = Surface("named", SURFACES[0].inputs, lambda given, folder: require_file_name(""))
    assert attempt(surface, None) == "ValueError"
