"""Networks answer a batch without rows with an array without rows, as the exact models do."""

from nashgossip.agents.models.neural import HVAE, DependencyNetwork, Fast, FlowModel
from nashgossip.games import Space, Variable


def test_no_rows_have_no_densities_and_no_classes() -> None:
    label, x = Variable("c", "categorical", categories=3), Variable("x", "real", (2,))
    hvae = HVAE(Variable("x", "binary", (6, 6)), {"z": 2}, label=label, architecture=Fast(4))
    for model in (hvae, FlowModel(Space((x,)), scaling=(0, 1))):
        assert model.log_density(model.space.empty()).shape == (0,)
    for model in (hvae, DependencyNetwork(Space((label, x)))):
        assert model.class_probabilities(model.space.empty()).shape == (0, 3)
