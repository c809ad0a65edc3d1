"""How much code a reader meets: the size of the source, and the files that one run enters.

    python benchmarks/house.py                          # nashgossip run digits
    python benchmarks/house.py ring --runner rounds     # any other run

A file is entered if one of its functions is called in the process of the command, not counting calls during imports.
What players do in their own processes on Ray is not seen.
"""

import contextlib
import inspect
import io
import sys
import tempfile
import threading
from collections import Counter
from pathlib import Path
from types import CodeType, FrameType

import nashgossip
from nashgossip.runners.cli.main import app

PACKAGE = Path(nashgossip.__file__).parent
FOLDERS = ("agents", "games", "runners", "topology")


def main() -> None:
    """Prints the size of the source, then the files that the run enters."""
    for suffix in ("py", "pyi"):
        files = [file for folder in FOLDERS for file in (PACKAGE / folder).rglob(f"*.{suffix}")]
        lines = sum(len(file.read_text("utf-8").splitlines()) for file in files)
        print(f".{suffix}: {len(files)} files, {lines:,} lines")
    arguments = sys.argv[1:] or ["digits"]
    functions = Counter(Path(code.co_filename).relative_to(PACKAGE).as_posix() for code in entered(arguments))
    for file, count in sorted(functions.items()):
        print(f"{count:5} {file}")
    print(f"run {' '.join(arguments)} enters {len(functions)} files and {functions.total():,} functions")


def entered(arguments: list[str]) -> set[CodeType]:
    """The named functions of the package that `nashgossip run` calls with these arguments."""
    called = set[CodeType]()

    def note(frame: FrameType, event: str, _: object) -> None:
        code = frame.f_code
        if event != "call" or code in called or not code.co_filename.startswith(str(PACKAGE)):
            return
        named_function = code.co_flags & inspect.CO_OPTIMIZED and not code.co_name.startswith("<")
        if named_function and not _importing(frame):
            called.add(code)

    with tempfile.TemporaryDirectory() as folder, contextlib.redirect_stdout(io.StringIO()):
        threading.setprofile(note)
        sys.setprofile(note)
        try:
            status = app(["run", *arguments, "--out", f"{folder}/run"], standalone_mode=False)
        finally:
            sys.setprofile(None)
            threading.setprofile(None)
    if status:
        sys.exit(status)
    return called


def _importing(frame: FrameType | None) -> bool:
    while frame is not None and "importlib" not in frame.f_code.co_filename:
        frame = frame.f_back
    return frame is not None


if __name__ == "__main__":
    main()
