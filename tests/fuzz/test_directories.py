"""Figures of any name, links that lead elsewhere and two writers at once: nothing outside is written, or torn."""

import shutil
import tempfile
from functools import cache
from pathlib import Path
from typing import Any

import yaml
from hypothesis import strategies as st
from typer.testing import CliRunner

from nashgossip.runners import read_study, study
from nashgossip.runners.cli.main import app
from nashgossip.runners.storage.directory import only_writer
from nashgossip.runners.studies.figures import draw_study

from ..small_runs import STUDY
from .attempts import Leak, Surface
from .mutations import anything, hostile, names

PLAN = """
name: small
topology: {generator: ring, arguments: {n: 3}}
model: {family: gaussian, dimension: 2}
data: {rows: 20}
play: {runner: virtual, moves: 6, samples: 5, measure: 20}
"""


@cache
def template() -> dict[str, bytes]:
    """Files of a run that has ended, by name, with the checkpoint of its middle."""
    with tempfile.TemporaryDirectory() as folder:
        plan, out = Path(folder) / "small.yaml", Path(folder) / "run"
        plan.write_text(PLAN, "utf-8")
        result = CliRunner().invoke(app, ["run", str(plan), "--out", str(out)])
        assert result.exit_code == 0, result.output
        return {str(p.relative_to(out)): p.read_bytes() for p in sorted(out.rglob("*")) if p.is_file()}


def laid_out(given: dict[str, bytes], folder: Path) -> Path:
    run = folder / "run"
    for name, data in {**template(), **given}.items():
        file = run / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(data)
    return run


@cache
def studied() -> dict[str, bytes]:
    """Files of a study that has ended, by name."""
    with tempfile.TemporaryDirectory() as folder:
        out = Path(folder) / "study"
        study(STUDY, jobs=1, out=out)
        files = (path for path in sorted(out.rglob("*")) if path.is_file() and path.name != ".lock")
        return {str(path.relative_to(out)): path.read_bytes() for path in files}


def _written(files: dict[str, bytes], folder: Path) -> Path:
    for name, data in files.items():
        file = folder / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(data)
    return folder


figures = st.dictionaries(
    names
    | anything
    | st.sampled_from(["../../escaped", "/escaped", "errors", "two words", "a/b", "..", "$\\frac{$", "x" * 300]),
    st.fixed_dictionaries(
        {"x": st.sampled_from(["alpha.self_weight", "seed", "outcome", "nothing"]), "y": st.just(["rate_ratio"])},
        optional={"title": hostile | st.just("$\\frac{$"), "by": hostile, "kind": st.sampled_from(["lines", "dots"])},
    ),
    min_size=1,
    max_size=2,
)


def draw_figures(given: dict[str, Any], folder: Path) -> None:
    """Figures of any name, drawn into the directory of a study."""
    text = yaml.safe_dump({**yaml.safe_load(studied()["study.yaml"]), "figures": given}, allow_unicode=True)
    place = _written({**studied(), "study.yaml": text.encode("utf-8", "replace")}, folder / "study")
    for file in draw_study(read_study(place)):
        if file.parent != place:
            raise Leak(f"a figure was written to {file}")


VERBS = ["resume", "conclude", "report"]
links = st.tuples(
    st.sampled_from(VERBS),
    st.lists(st.sampled_from(["records", "checkpoints", *sorted(template())]), min_size=1, max_size=3, unique=True),
    st.booleans(),
)


def follow_links(given: tuple[str, list[str], bool], folder: Path) -> str:
    """Parts of a run are links to those of another one, of which nothing may change."""
    verb, parts, ended = given
    run = laid_out({}, folder)
    other = Path(shutil.copytree(run, folder / "other"))
    before = _contents(other)
    for part in parts:
        place = run / part
        if place.is_symlink() or any(parent.is_symlink() for parent in place.parents):
            continue
        shutil.rmtree(place) if place.is_dir() else place.unlink()
        place.symlink_to(other / part)
    if not ended:
        (run / "summary.json").unlink(missing_ok=True)
    result = CliRunner().invoke(app, [verb, str(run)])
    if _contents(other) != before:
        raise Leak(f"{verb} wrote through a link: {result.output[-300:]}")
    return _verdict(result)


writers = st.tuples(st.sampled_from(["resume", "conclude", "study"]), st.booleans())


def write_together(given: tuple[str, bool], folder: Path) -> str:
    """A command on a directory into which another process writes is refused, and changes nothing."""
    verb, ended = given
    place = _written(studied(), folder / "study") if verb == "study" else laid_out({}, folder)
    if not ended:
        (place / ("trials/000001.json" if verb == "study" else "summary.json")).unlink()
    with only_writer(place):
        before = _contents(place)
        result = CliRunner().invoke(app, [verb, str(place)])
        if result.exit_code != 2 or "another process is writing into" not in result.output:
            raise Leak(f"{verb} was not refused: {result.output[-300:]}")
        if _contents(place) != before:
            raise Leak(f"{verb} was refused, but wrote")
    return _verdict(result)


def _contents(folder: Path) -> dict[str, bytes]:
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def _verdict(result: Any) -> str:
    if result.exit_code not in (0, 2) or not isinstance(result.exception, SystemExit | None):
        raise Leak(f"status {result.exit_code}: {result.exception!r}: {result.output[-300:]}") from result.exception
    return "accepted" if result.exit_code == 0 else "status 2"


SURFACES = [
    Surface("figures of studies", figures, draw_figures, 0.002),
    Surface("links in runs", links, follow_links, 0.002),
    Surface("two writers", writers, write_together, 0.001),
]
