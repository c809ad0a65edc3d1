"""Runs the first study, the README's torch module and the guide to forks from the wheel, in a Jupyter kernel.

    python tests/tools/in_jupyter.py FOLDER

FOLDER receives the executed notebook and its PDF figure. The temporary environment shares the dependencies of this
interpreter, and pip adds the wheel and Jupyter to it.
"""

import argparse
import json
import os
import re
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import venv
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

MOST_LINES = 40
MOST_LINES_TO_FORKS = 20

BEFORE = """
import sys, nashgossip.runners
assert nashgossip.runners.__file__.startswith(sys.prefix), nashgossip.runners.__file__
"""

AFTER = [
    ("assert len(found.table) == found.planned and not found.failed\nprint(found.answer)", 0),
    ("print(found.frame()[[*found.varied, 'accuracy_mean', 'simulated_time']])", 0),
    ("style = dict(plt.rcParams)\ndraw_figure(found)", 1),
    ("draw_figure('runs/methods', ax=plt.subplots()[1])", 1),
    ("assert dict(plt.rcParams) == style\nprint(ax.get_label())", 0),
    ("assert study(plan, out='runs/methods').table['seconds'] == found.table['seconds']", 0),
    ("run = nashgossip.run_experiment(experiment, methods['game'])\nnashgossip.runners.draw_samples(run)", 1),
    ("assert len(nashgossip.runners.generate(run).table()) and nashgossip.runners.write_report(found).is_file()", 0),
]
"""Further cells that check what the guide says, each with the number of figures that it must show."""


def main() -> None:
    """Executes the guide, and prints the text that its cells output."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    out = parser.parse_args().folder.resolve()
    out.mkdir(parents=True, exist_ok=True)
    (out / "accuracy.pdf").unlink(missing_ok=True)
    guide = python_blocks("docs/tutorials/first-study.md")
    (module,) = (code for code in python_blocks("README.md") if "class Mixture(" in code)
    lines = len("".join(guide).splitlines())
    assert lines <= MOST_LINES, f"the guide has {lines} lines of code, expected at most {MOST_LINES}"
    cells = [(BEFORE, 0), *((code, code.count("plt.subplots")) for code in guide), *AFTER]
    cells.append((f"import nashgossip as ng\n{module}", 0))  # Ray actors must find a class that a cell defines.
    forks = python_blocks("docs/guides/debugging.md")
    assert len(list(filter(None, "".join(forks).splitlines()))) <= MOST_LINES_TO_FORKS
    cells += [(code.replace("examples/", f"{ROOT}/examples/"), 0) for code in forks]
    cells.append(("game", 0))
    cells.append(("ng.draw_convergence(runs)", 1))
    os.environ.pop("PYTHONPATH", None)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        outputs = execute([code for code, _ in cells], install(folder), folder / "work")
        for file in (*folder.glob("work/*.ipynb"), *folder.glob("work/*.pdf")):
            shutil.copy(file, out)
    for (code, figures), shown in zip(cells, outputs, strict=True):
        for one in shown:
            assert one["output_type"] != "error", "\n".join(one["traceback"])
            print("".join(one.get("text") or one["data"]["text/plain"]).rstrip())
        assert sum("image/png" in one.get("data", {}) for one in shown) == figures, code
    assert (out / "accuracy.pdf").is_file()
    print(f"The guide's {lines} lines ran from the wheel. See {out / 'accuracy.pdf'}.")


def python_blocks(page: str) -> list[str]:
    """Returns the Python code of a page, block by block."""
    return re.findall(r"^```python\n(.*?)^```", (ROOT / page).read_text("utf-8"), re.M | re.S)


def install(folder: Path) -> Path:
    """Builds the wheel, installs it with Jupyter in a new environment, and returns the folder of its programs."""
    source, environment = folder / "source", folder / "environment"
    for name in ("agents", "games", "runners", "topology"):
        shutil.copytree(ROOT / name, source / name, ignore=shutil.ignore_patterns("__pycache__", ".*"))
    for name in ("LICENSE", "README.md", "pyproject.toml"):
        shutil.copy(ROOT / name, source)
    build = [sys.executable, "-m", "build", "--wheel", "--no-isolation", "--outdir", folder, source]
    subprocess.run(build, cwd=folder, stdout=subprocess.DEVNULL, check=True)
    venv.create(environment, symlinks=True)
    (packages,) = environment.glob("lib/python*/site-packages")
    (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib"), "utf-8")
    pip = [environment / "bin/python", "-m", "pip", "install", "--quiet", "--no-compile", "--disable-pip-version-check"]
    subprocess.run([*pip, "--ignore-installed", "--no-deps", *folder.glob("*.whl")], cwd=folder, check=True)
    subprocess.run([*pip, "ipykernel", "nbclient>=0.10"], cwd=folder, check=True)
    return environment / "bin"


def execute(codes: list[str], programs: Path, folder: Path) -> list[list[dict]]:
    """Executes cells as `guide.ipynb` in a new folder, and returns the outputs of each."""
    folder.mkdir()
    empty = {"cell_type": "code", "metadata": {}, "outputs": [], "execution_count": None}
    cells, file = [empty | {"source": code} for code in codes], folder / "guide.ipynb"
    file.write_text(json.dumps({"nbformat": 4, "nbformat_minor": 4, "metadata": {}, "cells": cells}), "utf-8")
    variables = os.environ | dict.fromkeys(("XDG_CACHE_HOME", "IPYTHONDIR", "JUPYTER_DATA_DIR"), str(folder))
    options = ["--inplace", "--allow-errors", "--timeout=900"]
    command = [programs / "python", "-c", "from nbclient.cli import main; main()", *options, file]
    subprocess.run(command, cwd=folder, env=variables, check=True)
    return [cell["outputs"] for cell in json.loads(file.read_text("utf-8"))["cells"]]


if __name__ == "__main__":
    main()
