"""The slow tests that CI runs: those of the list of capabilities, and a share of the others."""

import hashlib
from pathlib import Path

import yaml

from ..conftest import SHARES, share_of

TESTS = Path(__file__).parents[1]


def test_each_capability_names_an_existing_test():
    entries = yaml.safe_load((TESTS / "capabilities.yaml").read_text("utf-8"))
    absent = []
    for capability, test in entries.items():
        file, _, function = test.partition("[")[0].partition("::")
        if f"def {function}(" not in (TESTS / file).read_text("utf-8"):
            absent.append(capability)
    assert entries
    assert absent == []


def test_the_shares_of_commits_divide_the_slow_tests():
    tests = [f"tests/test_a.py::test_b[{number}]" for number in range(1000)]
    commits = [hashlib.sha1(str(number).encode()).hexdigest() for number in range(300)]
    assert set(map(share_of, commits)) == set(map(share_of, tests)) == set(range(SHARES))
