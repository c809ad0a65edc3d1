"""Experiments can ask for published weights, and a run notes where its default departs from them."""

import numpy as np
import pytest

from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.conditions import review_settings
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.topology.graph import published_weights_notes
from nashgossip.topology import base_graphs, mixing_matrix, trust

EQUAL = ["alpha.scheme=equal", "alpha.self_weight=0"]


def experiment(*settings):
    return load_experiment("ring", ["play.runner=virtual", "play.moves=4", *settings])


def played_matrices(*settings):
    return [mixing_matrix(G) for G in prepare(experiment(*settings), examined=False).engine.traits.graphs.graphs]


def keep_own(context):
    return context.own


@pytest.mark.parametrize(
    "changes",
    ["kind: one-peer-exponential", "kind: random-out", "kind: random-matching", "kind: rewiring, every: 1"],
)
def test_changing_graphs_weight_all_models_equally(changes):
    for matrix in played_matrices(f"changes={{{changes}}}", *EQUAL):
        used = matrix > 0
        assert used.diagonal().all()
        np.testing.assert_allclose(matrix, used / used.sum(axis=1, keepdims=True))


def test_the_kind_base_plays_base_graphs_with_their_own_weights():
    expected = [mixing_matrix(G) for G in base_graphs(10, degree=3, until=4, every=2).graphs]
    np.testing.assert_array_equal(played_matrices("changes={kind: base, degree: 3, moves_per_graph: 2}"), expected)
    review = review_settings(experiment("changes.kind=base", "alpha.scheme=equal", "alpha.self_weight=0.5"))
    assert "fixes all weights" in review["alpha.scheme"]
    assert "fixes all weights" in review["alpha.self_weight"]


@pytest.mark.parametrize(
    ("settings", "remedy"),
    [
        (["play.exchange=d-psgd", "alpha.scheme=metropolis"], "set alpha.self_weight=0"),
        (["play.exchange=parameters", "changes.kind=random-out", "alpha.scheme=equal"], "set alpha.self_weight=0"),
        (["play.exchange=d-psgd", "changes.kind=random-out"], "set alpha.scheme=equal and alpha.self_weight=0"),
        ([f"play.exchange={__name__}:keep_own", "alpha.scheme=metropolis"], "set alpha.self_weight=0"),
    ],
)
def test_a_default_self_weight_is_noted(settings, remedy):
    trust(__name__)
    (note,) = published_weights_notes(experiment(*settings))
    assert "self-weight 0.3" in note
    assert note.endswith(remedy)


@pytest.mark.parametrize(
    "settings",
    [
        ["alpha.scheme=metropolis"],
        ["play.exchange=d-psgd"],
        ["play.exchange=d-psgd", "changes.kind=base"],
        ["play.exchange=d-psgd", "changes.kind=random-out", *EQUAL],
        ["play.exchange=d-psgd", "alpha.scheme=metropolis", "alpha.self_weight=0.1"],
        ["play.exchange=fedavg", "alpha.scheme=metropolis"],
        ["play.exchange=push-sum", "changes.kind=random-out"],
    ],
)
def test_other_runs_get_no_note(settings):
    assert published_weights_notes(experiment(*settings)) == []
