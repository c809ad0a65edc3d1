"""Records a small run with a privacy budget, as a release stores it.

    python tests/releases/record_private.py NAME COMMIT

It plays with the code of that commit, and writes `private/NAME.tar.xz`. The run's `about.json` has the format of that
commit, but the version number of the installed package.
"""

import argparse
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from record_runs import command
from record_scores import HERE, unpack_package

SETTINGS = ("topology={generator: ring, arguments: {n: 4}}", "play.moves=6", "play.samples=50")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("name", help="of the release's folder, such as 0.5.0")
    parser.add_argument("commit")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        environment = os.environ | {"PYTHONPATH": str(unpack_package(arguments.commit, folder))}
        words = command(sys.executable, "run", "private", "--runner=virtual", "--out=private")
        subprocess.run([*words, *(f"--set={one}" for one in SETTINGS)], cwd=folder, env=environment, check=True)
        about = folder / "private" / "about.json"  # Early releases store the path of their program.
        about.write_text(about.read_text("utf-8").replace(f"{scratch}/", ""), "utf-8")
        with tarfile.open(HERE / "private" / f"{arguments.name}.tar.xz", "x:xz") as archive:
            for file in sorted((folder / "private").rglob("*.*")):
                if file.suffix not in (".png", ".svg", ".html"):
                    archive.add(file, file.relative_to(folder), recursive=False)


if __name__ == "__main__":
    main()
