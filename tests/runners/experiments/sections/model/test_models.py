"""Options of black boxes in experiments: what is wrong with them is said before play."""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
import pytest

from nashgossip.agents import Source
from nashgossip.games import Batch, Space
from nashgossip.games.data import load_digits
from nashgossip.runners import ExperimentError
from nashgossip.runners.experiments.sections.model.black_boxes import black_box
from nashgossip.topology import trust


class Mine:
    """A user's own model, whose option says whether it is over the label."""

    def __init__(self, space: Space, *, label: bool = False) -> None:
        self.space, self.label = space, label

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Nothing."""

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        raise NotImplementedError

    def state(self) -> Mapping[str, Any]:
        return {}

    def load(self, state: Mapping[str, Any]) -> None:
        """Nothing."""


@pytest.mark.parametrize("step", ["abc", 0.5, [1], None, {"size": "abc"}])
def test_a_step_that_is_none_is_refused_before_play(step: Any) -> None:
    with pytest.raises(ExperimentError, match="option 'step' of model 'conditional-gaussian' is .*, expected numbers"):
        black_box("conditional-gaussian", {"step": step}, load_digits(), 0)


@pytest.mark.parametrize(("options", "names"), [({"label": True}, {"x", "label"}), ({}, {"x"})])
def test_an_option_tells_a_model_of_one_s_own_whether_it_is_over_the_label(
    options: dict[str, Any], names: set[str]
) -> None:
    trust(__name__)
    model = black_box(f"{__name__}:Mine", options, load_digits(), 0)()
    assert (set(model.space.names), model.label) == (names, "label" in names)
