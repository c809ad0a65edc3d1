"""Writes tests/longer_tests.txt, the list of tests that take too long for `make test` but have no marker `slow`.

    pytest -m "not slow or longer" --durations=0 | python tests/tools/longer_tests.py

The tests of the repository's structure and of the manual always stay quick, because most changes can break them.
"""

import re
import sys
from pathlib import Path

LONGEST_S = 0.3
ALWAYS_QUICK = ("tests/repository/", "tests/manual/")

if __name__ == "__main__":
    calls = re.findall(r"^([\d.]+)s call +(tests/.+)$", sys.stdin.read(), re.MULTILINE)
    longer = sorted(test for seconds, test in calls if float(seconds) > LONGEST_S and not test.startswith(ALWAYS_QUICK))
    if not longer:
        sys.exit("expected the durations that pytest prints, so nothing was written")
    Path(__file__).parents[1].joinpath("longer_tests.txt").write_text("\n".join(longer) + "\n", "utf-8")
