"""The slow tests that CI runs: those of the list of capabilities, and a share of the others."""

import hashlib
from pathlib import Path

from ..conftest import SHARES, capability_tests, share_of

TESTS = Path(__file__).parents[1]


def test_each_capability_names_an_existing_test():
    absent = []
    for test in capability_tests(None):
        file, _, function = test.partition("[")[0].partition("::")
        if f"def {function}(" not in (TESTS / file).read_text("utf-8"):
            absent.append(test)
    assert absent == []


def test_commits_take_turns_at_the_long_capabilities():
    chosen = {frozenset(capability_tests(str(number))) for number in range(30)}
    assert len(chosen) == 3
    assert frozenset.union(*chosen) == set(capability_tests(None))


def test_the_shares_of_commits_divide_the_slow_tests():
    tests = [f"tests/test_a.py::test_b[{number}]" for number in range(1000)]
    commits = [hashlib.sha1(str(number).encode()).hexdigest() for number in range(300)]
    assert set(map(share_of, commits)) == set(map(share_of, tests)) == set(range(SHARES))
