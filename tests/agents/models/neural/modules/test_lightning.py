"""A `LightningModule` learns as a player what it learns under Lightning's own trainer."""

import numpy as np
import pytest
import torch

import nashgossip as ng
from nashgossip.agents import Source
from nashgossip.agents.models.neural import ModuleModel
from nashgossip.agents.models.seeding import seeded_globals
from nashgossip.games import Space, Variable

from .....plain_modules import SEEN, Spy
from .....stored_states import through_store

pytestmark = pytest.mark.slow  # Lightning takes seconds to import.

SPACE = Space((Variable("x", "real", (4,)),))
SOURCES = [Source(SPACE.batch({"x": np.random.default_rng(0).normal(size=(40, 4))}), 1.0, own=True)]
STEPS, MOVES = 3, 3


@pytest.fixture(scope="module")
def modules():
    from . import lightning_modules

    return lightning_modules


def player(module):
    return ModuleModel(SPACE, module, steps=STEPS, batch=8, device="cpu")


def under_lightning(module_class):
    """Returns the module after the minibatches that a player gets, with one epoch for each move."""
    import lightning

    spy = player(Spy)
    SEEN.clear()
    for move in range(MOVES):
        spy.learn(SOURCES, np.random.default_rng(move))
    batches = iter([x if hasattr(module_class, "form") else [x, y] for x, y in SEEN])

    class Epochs:
        def __len__(self):
            return STEPS

        def __iter__(self):
            return (next(batches) for _ in range(STEPS))

    with seeded_globals(0):
        module = module_class()
    quiet = dict.fromkeys(("logger", "enable_checkpointing", "enable_progress_bar", "enable_model_summary"), False)
    lightning.Trainer(max_epochs=MOVES, accelerator="cpu", **quiet).fit(module, Epochs())
    return module


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize(
    "name", ["Unlabelled", "TakesATensor", "TakesTheFirstEntry", "Scheduled", "WithHooks", "Adversarial"]
)
def test_a_player_that_is_restored_after_each_move_has_the_weights_of_lightnings_trainer(name, modules, tmp_path):
    module_class = getattr(modules, name)
    model = player(module_class)
    for move in range(MOVES):
        model.learn(SOURCES, np.random.default_rng(move))
        saved = through_store(model.state(), tmp_path / str(move))
        model = player(module_class)
        model.load(saved)
    torch.testing.assert_close(model.network.state_dict(), under_lightning(module_class).state_dict())


@pytest.mark.parametrize("as_object", [False, True])
def test_a_conditional_module_plays_a_game(as_object, modules, tmp_path):
    label = np.arange(200) % 2
    x = np.random.default_rng(0).normal(5.0 * label[:, None], 0.1, (200, 4))
    kind = modules.Conditional((4,), 2) if as_object else modules.Conditional
    settings = {"model.kind": kind, "model.options": {"steps": 80}, "play.moves": 1, "play.samples": 50}
    settings |= {"play.runner": "rounds", "model.personal.kind": None, "after_play": []}
    data = {"x": x, "y": label, "site": np.arange(200) // 100}
    run = ng.run_data(data, label="y", player="site", settings=settings, out=tmp_path / "run", progress=False)
    module = run.model("0")
    assert (type(module), module._trainer) == (modules.Conditional, None)
    rows = ng.start(data, label="y", player="site", settings=settings, progress=False).generate("0")
    assert [rows["x"][rows["y"] == y].mean() for y in (0, 1)] == pytest.approx([0, 5], abs=0.2)


def plateau(self):
    sgd = torch.optim.SGD(self.parameters(), 0.1)
    return {"optimizer": sgd, "lr_scheduler": torch.optim.lr_scheduler.ReduceLROnPlateau(sgd), "monitor": "val_loss"}


@pytest.mark.parametrize(
    ("methods", "message"),
    [
        ({"configure_optimizers": lambda self: None}, "returned 0 optimisers"),
        ({"configure_optimizers": plateau}, "plateau"),
        ({"configure_optimizers": lambda self: self.trainer.estimated_stepping_batches}, "trainer.estimated_stepping"),
        ({"training_step": lambda self, batch: self.trainer.max_epochs}, "reads trainer.max_epochs"),
        ({"configure_callbacks": lambda self: [object()]}, "callbacks"),
        ({"training_step": lambda self, batch: self.error(batch["image"].x)}, r"training_step.*(fails|failed)"),
    ],
)
def test_what_cannot_be_honoured_is_refused(methods, message, modules):
    with pytest.raises(ValueError, match=message):
        player(type("Variant", (modules.Unlabelled,), methods))
