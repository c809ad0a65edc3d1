"""The adapter of plain torch modules."""

import numpy as np
import pytest
import torch
from torch import nn

from nashgossip.agents import Source, check_model
from nashgossip.agents.models.neural import LossError, ModuleModel
from nashgossip.games import GameError, PlayerSpec, Space, Variable

from .....plain_modules import GAN, SEEN, Autoencoder, ClassMeans, Lazy, Spy
from .....stored_states import through_store

CLASS = Variable("c", "categorical", categories=3)
IMAGES = Space((Variable("x", "real", (8, 8)),))


def rng(seed=0):
    return np.random.default_rng(seed)


def images(seed=0):
    return [Source(IMAGES.batch({"x": rng(seed).random((40, 8, 8))}), 1.0, own=True)]


def seen_by_spy(space, sources, label=None):
    """Returns the model, and the rows and labels of all its minibatches."""
    model = ModuleModel(space, Spy, label=label, steps=10, batch=100)
    SEEN.clear()
    model.learn(sources, rng())
    x, y = (torch.cat(parts).numpy() for parts in zip(*SEEN, strict=True))
    return model, x, y


def test_it_passes_the_conformance_check():
    space = Space((CLASS, Variable("x", "real", (2,))))
    assert check_model(lambda: ModuleModel(space, ClassMeans, label="c", steps=20, rate=0.2))


def test_rows_and_labels_are_drawn_by_the_weights_of_the_sources():
    space = Space((CLASS, Variable("x", "real", (2, 2))))
    few, many = (space.batch({"c": [c] * n, "x": np.full((n, 2, 2), c / 2)}) for c, n in ((0, 7), (2, 300)))
    model, x, y = seen_by_spy(space, [Source(few, 0.75, own=True), Source(many, 0.25)], "c")
    assert np.bincount(y).tolist() == [750, 0, 250]
    assert np.array_equal(x[:, 0, 0, 0], y / 2)
    assert model.class_shares() == pytest.approx([0.75, 0, 0.25])
    share = (model.generate(4000, rng())["c"] == 0).mean()
    assert share == pytest.approx(0.75, abs=4 * np.sqrt(0.75 * 0.25 / 4000))
    assert model.generate_classes(Space((CLASS,)).batch({"c": [2, 0, 2]}), rng())["c"].tolist() == [2, 0, 2]


@pytest.mark.parametrize(
    ("variable", "shape"),
    [
        (Variable("x", "real", (5, 6)), (1, 5, 6)),
        (Variable("x", "real", (3, 5, 6)), (3, 5, 6)),
        (Variable("x", "real", (5, 6, 3)), (3, 5, 6)),
        (Variable("x", "count", (5, 6)), (1, 5, 6)),
    ],
)
def test_images_arrive_with_channels_between_0_and_1_and_return_on_their_scale(variable, shape):
    space = Space((variable,))
    values = rng().integers(256, size=(4, *variable.shape))
    model, x, _ = seen_by_spy(space, [Source(space.batch({"x": values}), 1.0)])
    assert x.shape[1:] == shape
    assert (x.min(), x.max()) == (0, 1)
    for image in model.generate(5, rng())["x"]:
        assert any(np.allclose(image, one, atol=1e-3) for one in values)


def test_the_channels_of_an_image_stay_apart():
    space = Space((Variable("x", "real", (5, 6, 3)),))
    _, x, _ = seen_by_spy(space, [Source(space.batch({"x": np.tile([0.0, 0.5, 1.0], (2, 5, 6, 1))}), 1.0)])
    assert x.mean(axis=(0, 2, 3)).tolist() == [0.0, 0.5, 1.0]


@pytest.mark.parametrize(("factor", "is_unchanged"), [(1.0, True), (0.01, False), (50.0, False)])
def test_only_a_vector_between_0_and_1_is_not_standardised(factor, is_unchanged):
    space = Space((Variable("x", "real", (6,)),))
    values = factor * rng().random((50, 6))
    _, x, _ = seen_by_spy(space, [Source(space.batch({"x": values}), 1.0)])
    assert x.std(axis=0) == pytest.approx(values.std(axis=0) if is_unchanged else np.ones(6), rel=1e-4)


def test_a_table_is_one_standardised_matrix_and_returns_as_its_rows():
    space = Space((Variable("age", "count"), CLASS, Variable("pay", "real"), Variable("ill", "binary")))
    rows = space.batch({"age": [20, 40, 60, 80], "c": [0, 1, 2, 2], "pay": [1e4, 3e4, 2e4, 9e4], "ill": [0, 1, 1, 0]})
    model, x, y = seen_by_spy(space, [Source(rows, 1.0)])
    assert x.mean(axis=0) == pytest.approx([0, 0.25, 0.25, 0.5, 0, 0.5], abs=1e-5)
    assert x[:, [0, 4]].std(axis=0) == pytest.approx([1, 1], abs=1e-5)
    assert not y.any()
    drawn = model.generate(100, rng()).matrix(space.names).round(1)
    assert set(map(tuple, drawn)) == set(map(tuple, rows.matrix(space.names)))


def test_a_row_without_a_label_gets_that_of_a_near_row():
    value = Variable("x", "real", (2, 2))
    space = Space((CLASS, value))
    labelled = space.batch({"c": [0, 2], "x": [np.zeros((2, 2)), np.ones((2, 2))]})
    unlabelled = Space((value,)).batch({"x": np.full((3, 2, 2), 0.9)})
    model, _, _ = seen_by_spy(space, [Source(labelled, 0.5), Source(unlabelled, 0.5)], "c")
    assert model.class_shares() == pytest.approx([0.25, 0, 0.75])


def test_a_received_outlier_does_not_rescale_images_between_0_and_1():
    outlier = Source(IMAGES.batch({"x": np.full((1, 8, 8), 1000.0)}), 0.1)
    model, first, _ = seen_by_spy(IMAGES, images())
    SEEN.clear()
    model.learn([images()[0]._replace(weight=0.9), outlier], rng())
    assert torch.cat([x for x, _ in SEEN]).mean() == pytest.approx(0.9 * first.mean() + 0.1, abs=0.01)


class OwnRandomness(Autoencoder):
    def __init__(self):
        super().__init__()
        self.register_buffer("order", torch.as_tensor(np.random.default_rng().permutation(64)))
        self.random = np.random.RandomState(0)

    def loss(self, x):
        return super().loss(x.flatten(1)[:, self.order]) * self.random.rand()


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("module", [Autoencoder, GAN, Lazy, ClassMeans, OwnRandomness])
def test_a_stored_model_continues_exactly(module, tmp_path):
    model, restored = (ModuleModel(IMAGES, module, steps=4, batch=8, seed=3) for _ in range(2))
    model.learn(images(), rng(1))
    restored.load(through_store(model.state(), tmp_path))
    for one in (model, restored):
        one.learn(images(1), rng(2))
    assert np.array_equal(model.generate(9, rng())["x"], restored.generate(9, rng())["x"])
    assert model.recorded_loss_curve() == restored.recorded_loss_curve()


def test_optimisers_persist_between_moves_and_the_trial_leaves_no_trace():
    model = ModuleModel(IMAGES, GAN, steps=4, batch=8)
    for move in range(3):
        model.learn(images(), rng(move))
    gan = model.network
    assert (gan.count, gan.scheduler.last_epoch, int(gan.generator[1].num_batches_tracked)) == (12, 12, 12)
    assert {int(slot["step"]) for slot in gan.optimisers["generator"].state.values()} == {12}


def test_results_follow_the_seeds_and_leave_the_global_generator_alone():
    def rows(seed, stream):
        model = ModuleModel(IMAGES, Autoencoder, steps=2, seed=seed)
        model.learn(images(), rng(stream))
        return model.generate(1, rng(stream))["x"].tobytes()

    before = torch.get_rng_state()
    assert len({rows(0, 0), rows(0, 0), rows(1, 0), rows(0, 1)}) == 3
    assert torch.equal(before, torch.get_rng_state())


def test_a_module_object_is_copied():
    module = Autoencoder(latent=2)
    weights = module.decoder[0].weight.clone()
    model = ModuleModel(IMAGES, module, steps=2)
    model.learn(images(), rng())
    assert torch.equal(module.decoder[0].weight, weights)
    assert not torch.equal(model.network.decoder[0].weight, weights)


class LateLayer(nn.Module):
    """It creates a layer in step `created_at`, and centres its inputs by the first minibatch."""

    def __init__(self, created_at=1, widths=()):
        super().__init__()
        self.lazy, self.late, self.centre, self.count = nn.LazyLinear(2), None, None, 0
        self.created_at, self.width = created_at, widths and widths.pop()

    def loss(self, x):
        self.count += 1
        if self.centre is None:
            self.centre = x.mean()
        if self.late is None and self.count == self.created_at:
            self.late = nn.Linear(2, 1)
        code = self.lazy(x.flatten(1))
        return (code if self.late is None else self.late(code)).square().mean()

    def sample(self, n):
        return torch.zeros(n, 64)


def test_a_layer_of_the_first_step_is_trained_and_a_later_one_is_refused():
    model = ModuleModel(IMAGES, LateLayer, steps=3)
    model.learn([Source(IMAGES.batch({"x": np.ones((4, 8, 8))}), 1.0)], rng())
    assert model._placed.instance.trainer.adam.state[model.network.late.weight]["step"] == 3
    assert (model.network.count, model.network.centre) == (3, 1.0)
    with pytest.raises(ValueError, match="created parameters during training"):
        ModuleModel(IMAGES, LateLayer, options={"created_at": 2}, steps=3).learn(images(), rng())


def test_a_constructor_cannot_change_the_options_of_other_players():
    options = {"widths": [1, 2]}
    assert [ModuleModel(IMAGES, LateLayer, options=options).network.width for _ in range(2)] == [2, 2]


@pytest.mark.parametrize(("result", "curve"), [(None, []), (torch.tensor(5.0), [(1, 5.0), (2, 5.0)])])
def test_the_loss_of_an_own_step_is_its_result(result, curve):
    model = ModuleModel(IMAGES, variant(train_step=lambda self, x: result), steps=2)
    model.learn(images(), rng())
    assert model.recorded_loss_curve() == curve


class Diverges(Autoencoder):
    def __init__(self):
        super().__init__()
        self.count = 0

    def loss(self, x):
        self.count += 1
        return self.decoder(self.encoder(x)).mean() * (np.nan if self.count == 7 else 1.0)


def test_a_loss_that_is_not_finite_names_its_step():
    model = ModuleModel(IMAGES, Diverges, steps=4)
    model.learn(images(), rng())
    with pytest.raises(LossError, match="nan at step 7"):
        model.learn(images(), rng())


def variant(**methods):
    return type("Variant", (Autoencoder,), methods)


def test_samples_on_the_scale_of_tanh_cause_a_warning():
    model = ModuleModel(IMAGES, variant(sample=lambda self, n: -torch.ones(n, 64)), steps=1)
    model.learn(images(), rng())
    with pytest.warns(UserWarning, match="tanh"):
        assert not model.generate(3, rng())["x"].any()


@pytest.mark.parametrize(
    ("module", "message"),
    [
        (nn.Identity, r"sample\(n\).*Identity has none of them"),
        (variant(sample=None), "Variant has only loss"),
        (variant(loss=lambda self, x, y: None), r"write sample\(n, y\)"),
        (variant(loss=lambda self, x: (x.sum(), x.sum())), "loss returned a tuple"),
        (variant(loss=lambda self, x: x.flatten(1)), r"loss returned the shape \(128, 64\)"),
        (variant(sample=lambda self, n: torch.zeros(n, 8, 8, 1)), r"\(5, 8, 8, 1\), expected the shape \(5, 1, 8, 8\)"),
        (variant(loss=lambda self, x: self.decoder(x).sum()), r"x of the shape \(128, 1, 8, 8\) failed"),
        (variant(sample=lambda self, n, device: None), r"Variant.sample\(n\) failed \(TypeError"),
    ],
)
def test_a_module_that_breaks_the_contract_is_refused_when_it_is_built(module, message):
    with pytest.raises(ValueError, match=message):
        ModuleModel(IMAGES, module)


@pytest.mark.parametrize("options", [{"steps": 0}, {"warmup": 0}, {"batch": 0}, {"rate": 0.0}, {"label": "x"}])
def test_an_invalid_option_is_named(options):
    with pytest.raises(ValueError, match=next(iter(options))):
        ModuleModel(IMAGES, Autoencoder, **options)


def test_a_specification_names_the_adapter_for_a_plain_module():
    with pytest.raises(GameError, match="ModuleModel"):
        PlayerSpec(model=Autoencoder(), data=images()[0].batch)


def test_a_constructor_that_is_replaced_between_games_gets_its_arguments():
    class Edited(Autoencoder):
        pass

    def with_seed(self, seed):
        Autoencoder.__init__(self)
        self.seed = seed

    space = Space((Variable("x", "real", (8, 8)),))
    ModuleModel(space, Edited, tries=False)
    Edited.__init__ = with_seed
    assert ModuleModel(space, Edited, seed=7, tries=False).network.seed == 7
