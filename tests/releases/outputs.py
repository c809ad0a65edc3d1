"""Summarises what a stored run or study gives, and records that in `outputs.json`.

    python -m tests.releases.outputs

It adds the folders that the file lacks, so run it with the release that has stored them. Recorded values never change,
except for the rows of models that were stored without a fit, because these get the fit of the current version.
"""

import contextlib
import json
import sys
import tarfile
import tempfile
from pathlib import Path

import numpy as np
import pytest

import nashgossip as ng
from nashgossip.topology._support import names

from .recorded import HERE, PUBLISHED, RECORDED

FILE = HERE / "outputs.json"

ARCHIVES = {
    f"{file.parent.name}/{file.name.partition('.')[0]}": file for file in sorted(RECORDED.glob("*/*.tar.xz"))
} | {f"{file.parent.name}/published": file for file in sorted(PUBLISHED.glob("*/runs.tar.gz"))}


@contextlib.contextmanager
def unpacked(archive):
    """Yields the runs and studies of an archive by name."""
    with tempfile.TemporaryDirectory() as scratch, tarfile.open(archive) as stored:
        stored.extractall(scratch, filter="data")
        yield {file.parent.name: file.parent for file in sorted(Path(scratch).glob("*/about.json"))}


@contextlib.contextmanager
def as_its_author(folder):
    """Works where the author of a run did, with the author's cache and modules."""
    beside = any(file.is_file() for file in folder.parent.iterdir())
    home = folder.parent if beside else folder
    modules = [file.stem for file in home.glob("*.py")]
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(home)
        patch.syspath_prepend(home)
        patch.setattr(sys, "dont_write_bytecode", True)
        patch.setattr(names, "_TRUSTED", list(modules))
        patch.setenv("XDG_CACHE_HOME", str(home / "cache" if (home / "cache").is_dir() else folder.parent / ".cache"))
        try:
            yield
        finally:
            for module in modules:
                sys.modules.pop(module, None)


def outputs_of(folder):
    """Returns a few numbers for each output. An output that the run cannot give is left out."""
    if (folder / "study.yaml").is_file():
        table = ng.read_study(folder).table.to_pandas()
        return {"trials": _numbers(table.filter(["seed", "messages", "equilibrium_error_rms", "accuracy_mean"]))}
    run = ng.read_run(folder)
    found = {
        "records": _numbers(run.frame()[["time", "messages", "bytes", "error_rms"]]),
        "players": _numbers(run.frame("players")[["moves", "error"]]),
    }
    if run.ended:
        found["scores"] = _numbers(run.frame("scores")[["score", "alone"]])
    with contextlib.suppress(ValueError):
        batches = list(ng.generate(run, rows=20, seed=1).batches.values())[:4]
        found["generated"] = _numbers(np.concatenate([batch[v.name].ravel() for batch in batches for v in batch.space]))
    with contextlib.suppress(ValueError, TypeError):
        found["predicted"] = _numbers(ng.predict(run, Path(run.experiment.data.file), player=run.names[0]))
    return found


def _numbers(table):
    """Returns the number of cells, and a sum of their sizes that depends on their order."""
    values = np.nan_to_num(np.asarray(table, np.float64)).ravel()
    return [len(values), float(f"{np.log1p(np.abs(values)) @ (1 + np.arange(len(values)) % 7):.7g}")]


def main():
    recorded = json.loads(FILE.read_text("utf-8")) if FILE.is_file() else {}
    for title, archive in ARCHIVES.items():
        with unpacked(archive) as folders:
            for name, folder in folders.items():
                if f"{title}/{name}" not in recorded:
                    with as_its_author(folder):
                        recorded[f"{title}/{name}"] = outputs_of(folder)
    lines = [f"{json.dumps(name)}: {json.dumps(outputs)}" for name, outputs in sorted(recorded.items())]
    FILE.write_text("{\n" + ",\n".join(lines) + "\n}\n", "utf-8")


if __name__ == "__main__":
    main()
