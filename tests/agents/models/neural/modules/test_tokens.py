"""Plain torch modules that ask for tokens."""

from collections import Counter

import numpy as np
import pytest
import torch
from torch import nn

import nashgossip as ng
from nashgossip.agents import Source, check_model
from nashgossip.agents.models.neural import ModuleModel
from nashgossip.agents.models.neural.modules.contract import ContractError
from nashgossip.games import BatchError, Space, Variable
from nashgossip.games.metadata.texts import decode_texts, encode_texts, text_variable
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.prepare import prepare

from .....plain_modules import CharTransformer

TEXTS = Space((text_variable(6),))


class Echo(nn.Module):
    """Keeps its last minibatch, and generates the row that it is given."""

    def __init__(self, shape, vocab_size, row=0):
        super().__init__()
        self.weight = nn.Parameter(torch.zeros(1))
        self.shape, self.vocab_size, self.row = shape, vocab_size, row

    def loss(self, x):
        self.last = x
        return self.weight.sum()

    def sample(self, n):
        return torch.tensor(self.row).expand(n, *self.shape)


class WithDefault(Echo):
    def __init__(self, shape, vocab_size=7):
        super().__init__(shape, vocab_size)


def trained(module, texts, **arguments):
    model = ModuleModel(TEXTS, module, **{"steps": 1, "batch": 2, **arguments})
    model.learn([Source(TEXTS.batch({"text": encode_texts(texts, 6)}), 1.0)], np.random.default_rng(0))
    return model


def sequences(tmp_path, largest):
    """Two sites, of which only the second has the largest token."""
    x = np.repeat([[2, 3, 4, 5], [5, 4, 3, largest]], 40, axis=0)
    np.savez(tmp_path / "x.npz", x=x, site=np.repeat([0, 1], 40))
    data = {"source": "npz", "file": str(tmp_path / "x.npz"), "player": "site"}
    return {"topology": {"generator": "complete", "arguments": {"n": 2}}, "data": data}


def test_a_text_arrives_as_bytes_padded_with_zeros():
    network = trained(Echo, ["né"]).network
    assert (network.vocab_size, network.shape, network.last.dtype) == (256, (6,), torch.int64)
    assert network.last.tolist() == [[110, 195, 169, 0, 0, 0]] * 2


@pytest.mark.parametrize(("module", "options"), [(WithDefault, {}), (Echo, {"vocab_size": 7})])
def test_a_module_with_its_own_vocab_size_keeps_its_floats(module, options):
    network = trained(module, ["né"], options=options).network
    assert (network.vocab_size, network.last.shape, network.last.dtype) == (7, (2, 6 * 256), torch.float32)


def test_a_generated_text_ends_at_its_first_zero():
    model = trained(Echo, ["a"], options={"row": [97, 98, 0, 99, 0, 100]})
    assert model.generate(1, np.random.default_rng(0))["text"].tolist() == [[97, 98, 0, 0, 0, 0]]


@pytest.mark.parametrize("token", [256, -1, 0.5])
def test_samples_must_be_tokens(token):
    with pytest.raises(BatchError, match="text"):
        trained(Echo, ["a"], options={"row": token}).generate(1, np.random.default_rng(0))


def test_other_data_is_refused():
    with pytest.raises(ContractError, match="vocab_size"):
        ModuleModel(Space((Variable("x", "real", (4,)),)), Echo)


def test_a_character_transformer_learns_texts():
    model = trained(CharTransformer, ["cat", "dog's"], steps=150, batch=16, rate=0.01)
    counts = Counter(decode_texts(model.generate(100, np.random.default_rng(0))["text"]))
    assert {text for text, _ in counts.most_common(2)} == {"cat", "dog's"}


@pytest.mark.slow
def test_a_character_transformer_passes_the_checks_of_models():
    check_model(lambda: ModuleModel(TEXTS, CharTransformer, steps=60, batch=16, rate=0.01))


@pytest.mark.parametrize(("largest", "size"), [(9, 10), (255, 257)])
def test_all_players_get_the_vocabulary_of_all_integers(tmp_path, largest, size):
    ready = prepare(load_experiment({**sequences(tmp_path, largest), "model": {"kind": Echo}}))
    assert [spec.model().network.vocab_size for spec in ready.game.specs.values()] == [size, size]
    assert {spec.samples for spec in ready.game.specs.values()} == {250}


def test_integers_stay_counts_for_a_module_that_is_given_vocab_size(tmp_path):
    model = {"kind": Echo, "options": {"vocab_size": 7}}
    game = prepare(load_experiment({**sequences(tmp_path, 9), "model": model})).game
    assert game.specs[0].variables["x"].kind == "count"


def test_a_privacy_budget_forbids_reading_the_vocabulary_from_integers(tmp_path):
    with pytest.raises(ValueError, match="vocab_size"):
        prepare(
            load_experiment(
                {**sequences(tmp_path, 9), "model": {"kind": Echo}, "privacy": {"epsilon": 1, "secret": False}}
            )
        )


def test_players_learn_each_others_sequences_of_integers(tmp_path):
    model = {"kind": CharTransformer, "options": {"steps": 80, "batch": 16, "rate": 0.01}}
    run = ng.run_experiment({**sequences(tmp_path, 9), "model": model}, out=tmp_path / "run")
    counts = Counter(map(tuple, ng.generate(run, 0, rows=100).batches["0"]["x"].tolist()))
    assert {row for row, _ in counts.most_common(2)} == {(2, 3, 4, 5), (5, 4, 3, 9)}
