"""Records what a version promises, so that later ones keep it: `make release NAME=0.2.0`.

It writes `archives/NAME.tar.xz`, which holds `surface.json` (names, arguments, members, commands, keys),
`pages/` (the code of README and docs/), `examples/`, `extensions/`, `experiments/`, `studies/`, `runs.tar.xz` (what
runs, studies and audits store), `private.tar.xz` (a run with a privacy budget) and `own.tar.xz` (the runs of
`own_games.py`). The tests of this folder compare later versions with it.
"""

import argparse
import json
import shutil
import sys
import tarfile
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))

from record_runs import record_own, record_private, record_runs  # noqa: E402
from surface import code_of, stored, surface  # noqa: E402


def record_programs(checkout, folder):
    """Copies what a release shows to its users: code of its pages, examples, experiment and study files."""
    for page in [checkout / "README.md", *sorted((checkout / "docs").glob("*/*.md"))]:
        if code := code_of(page.read_text("utf-8")):
            (folder / "pages").mkdir(parents=True, exist_ok=True)
            name = page.name if page.parent == checkout else f"{page.parent.name}-{page.name}"
            (folder / "pages" / name).write_text(code, "utf-8")
    for kind, source in (
        ("examples", "examples/*.py"),
        ("extensions", "examples/extensions/*.*"),
        ("experiments", "runners/experiments/**/*.yaml"),
        ("studies", "runners/studies/**/*.yaml"),
    ):
        for file in sorted(checkout.glob(source)):
            (folder / kind).mkdir(parents=True, exist_ok=True)
            shutil.copyfile(file, folder / kind / file.name)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("name", help="of the version, such as 0.2.0 or a commit")
    parser.add_argument(
        "--checkout", type=Path, default=HERE.parents[1], help="its source; the package that Python imports"
    )
    arguments = parser.parse_args()
    file = HERE / "archives" / f"{arguments.name}.tar.xz"
    if file.exists():
        sys.exit(f"{file} is there already: a release does not change; remove it to record it anew")
    with tempfile.TemporaryDirectory() as scratch:
        draft = Path(scratch) / arguments.name
        record_programs(arguments.checkout, draft)
        runs = Path(scratch) / "runs"
        record_runs(runs, sys.executable)
        promised = surface() | {"files": stored(runs)}
        (draft / "surface.json").write_text(json.dumps(promised, indent=0, sort_keys=True) + "\n", "utf-8")
        pack(runs, draft / "runs.tar.xz")
        record_private(Path(scratch) / "private", sys.executable)
        pack(Path(scratch) / "private", draft / "private.tar.xz")
        record_own(Path(scratch) / "own", sys.executable)
        pack(Path(scratch) / "own", draft / "own.tar.xz")
        pack(draft, file)
    print(f"{file} holds {file.stat().st_size:,} bytes; commit it")


def pack(folder, file):
    with tarfile.open(file, "x:xz") as archive:
        for part in sorted(folder.iterdir()):
            archive.add(part, part.name)


if __name__ == "__main__":
    main()
