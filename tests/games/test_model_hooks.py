"""Models are asked for their private hooks by protocol."""

from typing import Protocol

import pytest

from nashgossip.agents.metrics.scoring.regression import HasLabel
from nashgossip.agents.metrics.scoring.scores import own_label
from nashgossip.games import Space, Variable
from nashgossip.games.model_hooks import implements


class Draws(Protocol):
    def _draw(self, n, rng): ...

    def _noise(self, n): ...


class Sender:
    _label = "colour"

    def _draw(self, n, rng): ...

    def _noise(self, n): ...


class Wrapper:
    def __getattr__(self, name):
        return getattr(Sender(), name)


class Partial:
    def _draw(self, n, rng): ...


def test_a_protocol_needs_all_its_members():
    assert implements(Sender(), Draws)
    assert implements(Sender(), HasLabel)
    assert not implements(Partial(), HasLabel)
    assert not implements(Partial(), Draws)


def test_a_wrapper_has_the_hooks_that_it_delegates_but_its_class_has_none():
    assert implements(Wrapper(), HasLabel)
    assert implements(Wrapper(), Draws)
    assert not implements(Wrapper, Draws)


@pytest.mark.slow
def test_a_flow_without_a_class_has_no_label():
    pytest.importorskip("zuko")
    from nashgossip.agents.models.neural.latent_flow import LatentFlowModel

    assert own_label(LatentFlowModel(Space((Variable("x", "real", (8, 8)),)), latent=2)) is None
