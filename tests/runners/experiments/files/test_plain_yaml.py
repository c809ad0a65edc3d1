"""The types of scalars in users' files and in stored files."""

import pytest

from nashgossip.runners.experiments.files.plain_yaml import dump_yaml, read_yaml


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (
            "[no, 1e-3, 007, 0x1f, 1_000, 12:30, 2024-01-31, ~]",
            ["no", 0.001, "007", 31, 1000, "12:30", "2024-01-31", None],
        ),
        ("{options: {a: no, b: 'no', player: no}}", {"options": {"a": False, "b": "no", "player": "no"}}),
        ("{1.10: true, 3: mine:f}", {"1.10": True, 3: "mine:f"}),
        ("a: &a {x: 1, y: 2}\nb: {y: 3, <<: *a}", {"a": {"x": 1, "y": 2}, "b": {"x": 1, "y": 3}}),
        ("a: |\n  1\nb: =", {"a": "1\n", "b": "="}),
        ("", None),
    ],
)
def test_scalars_keep_their_meaning(text, expected):
    assert repr(read_yaml(text)) == repr(expected)


@pytest.mark.parametrize("stored", [False, True])
def test_dumped_values_come_back(stored):
    content = {"options": ["no", "12e4", "007", "2024-01-31", "<<", "😀", "", 1e-9, float("inf"), True, None, {}]}
    assert read_yaml(dump_yaml(content), stored=stored) == content
