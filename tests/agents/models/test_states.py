"""Nested dataclasses are restored from their plain form."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass

import pytest

from nashgossip.agents.models.states import restored


@dataclass
class Line:
    name: str
    slope: float


@dataclass
class Step:
    name: str
    position: float
    height: float = 1.0


@dataclass
class Fit:
    best: Line | Step | None
    steps: Sequence[Step]
    counts: Sequence[int]


@pytest.mark.parametrize("best", [Line("a", 2.0), Step("a", 0.5), None])
def test_each_part_gets_its_own_class(best):
    fit = Fit(best, [Step("b", 1.0, 3.0)], [1, 2])
    assert restored(Fit, asdict(fit)) == fit


def test_a_missing_field_gets_its_default_and_an_unknown_one_is_refused():
    assert restored(Step, {"name": "a", "position": 2.0}) == Step("a", 2.0, 1.0)
    with pytest.raises(TypeError, match="colour"):
        restored(Step, {"name": "a", "position": 2.0, "colour": 3})
