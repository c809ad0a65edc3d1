"""The published runs of the last release resume, and its programs print what they printed."""

import subprocess
import sys

import pytest

from .last_release import COMMIT
from .recorded import HERE, PUBLISHED

FOLDER = PUBLISHED / COMMIT

pytestmark = pytest.mark.skipif(not FOLDER.is_dir(), reason="the published releases are not beside the checkout")


@pytest.mark.slow
@pytest.mark.parametrize("pattern", ["*.py", "killed-*", "own-*"])
def test_programs_and_killed_runs(pattern):
    words = [sys.executable, HERE.parent / "tools" / "archives.py", "--only", pattern, FOLDER]
    checked = subprocess.run(words, capture_output=True, text=True, check=False)
    assert checked.returncode == 0, checked.stdout + checked.stderr
