"""What tests of several folders share."""

import contextlib
import gc
import os
import signal
import sys
import zlib
from collections.abc import Generator
from pathlib import Path
from typing import Any

# On import, pooch binds its log to standard error. Inside a CliRunner, that stream would be closed for later tests.
import pooch  # noqa: F401
import pytest
import yaml
from _pytest.runner import runtestprotocol
from hypothesis import settings

from nashgossip.games import load_dataset
from nashgossip.games.data import DatasetNotFound
from nashgossip.runners import load_experiment
from nashgossip.topology._support import names

from .browsers import browser as browser
from .ray_runs import end_session, ray_session
from .raylets import raylets as raylets

# Tests run side by side, in processes that inherit this. Threads of small matrices would mostly wait for each other;
# Ray's workers would give way to everybody else.
os.environ.setdefault("OMP_NUM_THREADS", "1")
os.environ.setdefault("RAY_worker_niceness", "0")
os.environ["HF_HUB_OFFLINE"] = "1"  # nothing that tests say depends on the network

_STARTUP = str(Path(__file__).parent / "startup")  # See sitecustomize.py there.
if _STARTUP not in (_inherited := os.environ.get("PYTHONPATH", "")):
    os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [_inherited, _STARTUP]))

# With torch, Ray and thousands of tests in memory, one search for cycles takes most of a second.
gc.set_threshold(50_000, 20, 20)

# The same examples each time, however slow the machine is.
settings.register_profile("tests", derandomize=True, deadline=None, max_examples=25)
settings.load_profile("tests")

CAPABILITIES = Path(__file__).parent / "capabilities.yaml"
LONG_CAPABILITIES = Path(__file__).parent / "long_capabilities.yaml"
SHARES = 24
"""The number of shares into which the slow tests are divided. CI runs one of them."""
LONGER = Path(__file__).parent / "longer_tests.txt"
"""The tests that count as slow because of their measured time; see tools/longer_tests.py. CI runs a third of them."""
CLUSTER = "tests/runners/engines/cluster/"
SECOND_TRY = "why it was tried again"
_FOUND: dict[str, str | None] = {}

for number, action in ((signal.SIGINT, signal.default_int_handler), (signal.SIGHUP, signal.SIG_DFL)):
    if signal.getsignal(number) is signal.SIG_IGN:
        # A shell starts background commands so, and the programs that tests start and interrupt would inherit it.
        signal.signal(number, action)

with contextlib.suppress(ModuleNotFoundError):  # comes with the extra `privacy`
    from absl import logging as absl_logging

    # It holds the standard error that it finds when it is imported, and closes it once logging is configured anew, be
    # it that of pytest.
    absl_logging.get_absl_handler().python_handler.setStream(sys.__stderr__)


def pytest_addoption(parser: pytest.Parser) -> None:
    """Adds the option that chooses a share of the slow tests."""
    parser.addoption("--share-of", metavar="COMMIT", help="mark as `share` the slow tests that this hash chooses")


def pytest_report_header(config: pytest.Config) -> list[str]:
    """Names the chosen share, and the command that runs it again."""
    if not (commit := config.getoption("share_of")):
        return []
    number = share_of(commit) + 1
    return [f"slow tests: share {number} of {SHARES}; to repeat it: pytest -m share --share-of {commit}"]


def share_of(name: str) -> int:
    """Returns the share of a test or a commit. Python's own hash differs between processes."""
    return zlib.crc32(name.encode()) % SHARES


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> Any:
    """Files run side by side; quick ones of the cluster one after the other, as they share a session of Ray."""
    from xdist.scheduler import LoadFileScheduling

    shared = config.getoption("markexpr") == "not slow"  # slow tests take longer than a start of Ray

    class Rooms(LoadFileScheduling):
        def _split_scope(self, nodeid: str) -> str:
            file = super()._split_scope(nodeid)
            return CLUSTER if shared and file.startswith(CLUSTER) else file

    config.option.loadscopereorder = shared  # slow ones come in the order of `pytest_collection_modifyitems`
    return Rooms(config, log) if config.getvalue("dist") == "loadfile" else None


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem() -> Generator[None, Any, Any]:
    """Adds the markers `exhaustive` and `slow` where others imply them, so that "not slow" selects quick tests."""
    collected = yield
    for number, case in enumerate(collected if isinstance(collected, list) else []):
        if _is_beyond(case, number, "exhaustive_after"):
            case.add_marker(pytest.mark.exhaustive)
        implied = case.get_closest_marker("exhaustive") or _is_beyond(case, number, "slow_after")
        if implied and not case.get_closest_marker("slow"):
            case.add_marker(pytest.mark.slow)
    return collected


def _is_beyond(case: pytest.Item, number: int, marker: str) -> bool:
    limit = case.get_closest_marker(marker)
    return limit is not None and number >= limit.args[0]


@pytest.hookimpl(tryfirst=True)  # The option -m must see the markers.
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Marks the tests of capabilities and those of the chosen share, and orders the files.

    Files marked `slow(first=True)` come first, so that no process works on them alone at the end. Files of the cluster
    that do not share the session of Ray come last, because each would end the session and cause another start.
    """
    _mark_capabilities(items, capability_tests(config.getoption("share_of")))
    longer = set(LONGER.read_text("utf-8").splitlines())
    for item in items:
        if item.nodeid in longer:
            item.add_marker(pytest.mark.longer)
            item.add_marker(pytest.mark.slow)
    if commit := config.getoption("share_of"):
        for item in items:
            is_slow = item.get_closest_marker("slow") and not item.get_closest_marker("exhaustive")
            shares = 3 if item.nodeid in longer else SHARES
            if is_slow and share_of(item.nodeid) % shares == share_of(commit) % shares:
                item.add_marker(pytest.mark.share)
    marks = ((item.path, item.get_closest_marker("slow")) for item in items)
    longest = {path for path, mark in marks if mark is not None and mark.kwargs.get("first")}
    items.sort(key=lambda item: (item.path not in longest, item.nodeid.startswith(CLUSTER) and not _shares_ray(item)))


def capability_tests(commit: str | None) -> list[str]:
    """Returns the tests of all capabilities. With a commit, only a third of the long ones are included."""
    short, long = (list(yaml.safe_load(file.read_text("utf-8")).values()) for file in (CAPABILITIES, LONG_CAPABILITIES))
    return short + (long[share_of(commit) % 3 :: 3] if commit else long)


def _mark_capabilities(items: list[pytest.Item], tests: list[str]) -> None:
    """Marks the first slow case of each listed test. An entry that matches none is an error for `-m capability`."""
    wanted = {f"tests/{test}" for test in tests}
    for item in items:
        if item.get_closest_marker("slow") and (matched := wanted & {item.nodeid, item.nodeid.partition("[")[0]}):
            item.add_marker(pytest.mark.capability)
            wanted -= matched
    files = {item.nodeid.partition("::")[0] for item in items}
    absent = sorted(test for test in wanted if test.partition("::")[0] in files)
    if absent and "capability" in items[0].config.getoption("markexpr"):
        raise pytest.UsageError(f"these tests of capabilities are absent or not slow: {absent}")


def _shares_ray(item: pytest.Item) -> bool:
    return getattr(getattr(item, "module", None), "ray_session", None) is ray_session


def pytest_collection_finish() -> None:
    """Modules and tests live to the end: the garbage collector need not search them."""
    gc.freeze()


def pytest_runtest_setup(item: pytest.Item) -> None:
    """Only files that ask for the shared session of Ray find one open. The networks of a test are always the same."""
    if not _shares_ray(item):
        end_session()
    if "torch" in sys.modules:
        sys.modules["torch"].default_generator.manual_seed(0)


def pytest_runtest_protocol(item: pytest.Item, nextitem: pytest.Item | None) -> bool | None:
    """Tries a test that kills processes once more if it fails: when a death is noticed is up to the system."""
    if item.get_closest_marker("kills") is None:
        return None
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    reports = runtestprotocol(item, log=False, nextitem=nextitem)
    if failed := [report for report in reports if report.failed]:
        item.user_properties.append((SECOND_TRY, failed[0].longreprtext))
        reports = runtestprotocol(item, log=False, nextitem=nextitem)
    for report in reports:
        item.ihook.pytest_runtest_logreport(report=report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Names each test that needed a second try, and says why its first one failed."""
    reports = [report for found in terminalreporter.stats.values() for report in found]
    properties = {r.nodeid: dict(r.user_properties) for r in reports if getattr(r, "user_properties", None)}
    twice = {name: found[SECOND_TRY] for name, found in properties.items() if SECOND_TRY in found}
    if twice:
        terminalreporter.section("tried twice")
    for name, why in twice.items():
        terminalreporter.write_line(f"{name}\n{why}")


def pytest_unconfigure() -> None:
    """Leaves no process behind."""
    end_session()


@pytest.fixture(autouse=True)
def _forget_trusted_modules() -> Generator[None]:
    """Keeps the modules that one test trusts from reaching the workers of later tests, which cannot import them."""
    before = list(names._TRUSTED)
    yield
    names._TRUSTED[:] = before


_TABLES = ("census", "heart-disease")
_DOWNLOADED = ("mfeat", "mnist", "spoken-mnist", "fashion-mnist", *_TABLES)


def missing_data(name: str, **options: str) -> str | None:
    """Why a published data set is not there; None if it is. Asked once a session."""
    key = repr((name, options))
    if key not in _FOUND:
        with pytest.MonkeyPatch.context() as patched:
            patched.setattr("pooch.HTTPDownloader", _absent)
            try:
                load_dataset(name, **({} if name in _TABLES else {"part": "test"}), **options)
                _FOUND[key] = None
            except DatasetNotFound as error:
                _FOUND[key] = str(error)
    return _FOUND[key]


def _absent(**_: object) -> None:
    raise ConnectionError("tests download nothing")


@pytest.fixture
def require_data():
    """A function that skips the test where a data set, or that of a built-in experiment, is not there."""

    def require(name: str) -> None:
        source = name
        if name not in _DOWNLOADED:
            data = load_experiment(name).data
            source = data.source
            files = [options.get("file") for options in data.players.values()] or [data.options.get("file")]
            for file in files if source == "medmnist" else ():
                if (reason := missing_data(source, file=file)) is not None:
                    pytest.skip(reason)
        if source in _DOWNLOADED and (reason := missing_data(source)) is not None:
            pytest.skip(f"set NASHGOSSIP_DATA to a folder with the files of {source}: {reason}")
        if source == "polymnist-built":
            pytest.importorskip("skimage", reason="needs the extra 'photographs'")
            require("mnist")
        if source == "words":
            pytest.importorskip("wordfreq", reason="needs the extra 'languages'")
        if name == "painters":
            pytest.importorskip("diffusers", reason="needs the extra 'diffusion'")

    return require
