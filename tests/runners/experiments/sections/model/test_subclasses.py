"""Users' models get from an experiment what they declare or inherit."""

import subprocess
import sys
from dataclasses import replace
from functools import partial

import numpy as np
import pytest
import yaml

from nashgossip import agents
from nashgossip.games import Game, ModelTags
from nashgossip.games.checks.privacy_caveats import privacy_caveats
from nashgossip.games.privacy import PrivacyError
from nashgossip.runners import Rounds, build_game, load_experiment, play
from nashgossip.runners.experiments.data_view import view_data
from nashgossip.runners.experiments.sections.model.kinds import BLACK_BOXES, find_kind
from nashgossip.topology import UnknownNameError, trust

pytestmark = pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")

BUDGET = {"epsilon": 8.0, "clip": 3.0, "secret": False}
STEPS = {"steps": 1, "batch": 8}
LATENTS = {**STEPS, "latents": {"z": 2}, "networks": {"width": 4}}
GPT = {"model_type": "gpt2", "n_embd": 8, "n_layer": 1, "n_head": 1}
UNET = {"block_out_channels": [16], "down_block_types": ["DownBlock2D"], "up_block_types": ["UpBlock2D"]}
CASES = {
    "causal-lm": ("texts.txt", {**STEPS, "model": GPT}),
    "conditional-gaussian": ("codes.csv", {"step": {"size": 0.5}, "smoothing": 1.0}),
    "dependency-network": ("bits.npz", {**LATENTS, "sweeps": 1, "class_sweeps": 1}),
    "diffusion": ("images.npz", {**STEPS, "model": UNET, "inference_steps": 1, "label": True}),
    "empirical": ("vectors.npz", {}),
    "flow": ("vectors.npz", {**STEPS, "transforms": 1, "hidden": [4], "scaling": [0.0, 1.0]}),
    "gaussian-mixture": ("codes.csv", {"n_components": 2, "rows": 50}),
    "hvae": ("bits.npz", {**LATENTS, "label": True}),
    "kernel-density": ("vectors.npz", {"bandwidth": 0.5, "rows": 50}),
    "low-rank-mixture": ("vectors.npz", {}),
    "naive-bayes": ("vectors.npz", {}),
    "ngram": ("texts.txt", {"order": 2}),
    "ppca": ("images.npz", {"components": 1}),
    "synthesizer": ("codes.csv", {"make": f"{__name__}:Resampler"}),
    "table": ("vectors.npz", {"variables": ["label"]}),
    "text-ngram": ("texts.txt", {"order": 2}),
    "trees": ("gaps.csv", {}),
}
"""The file and the options with which each kind plays."""

WITH_BUDGET = ["dependency-network", "flow", "hvae", "low-rank-mixture", "naive-bayes", "trees"]

TIERS = {
    **dict.fromkeys(["dependency-network", "flow", "hvae", "ngram"], pytest.mark.slow),
    **dict.fromkeys(["causal-lm", "diffusion"], pytest.mark.exhaustive),
}


class Resampler:
    def fit(self, frame):
        self.frame = frame

    def sample(self, n):
        return self.frame.sample(n, replace=True)


class Empty(agents.LowRankMixtureModel):
    pass


class OwnConstructor(agents.LowRankMixtureModel):
    def __init__(self, space, factors=1):
        super().__init__(space, rank=factors)


class OwnRows(agents.LowRankMixtureModel):
    def generate(self, n, rng):
        return self.space.batch({"x": super().generate(n, rng)["x"].round(1)})


class Declared(agents.LowRankMixtureModel):
    model_tags = agents.LowRankMixtureModel.model_tags

    def __init__(self, space, factors=1, **options):
        super().__init__(space, rank=factors, **options)


class TakesNoBudget(OwnConstructor):
    model_tags = ModelTags(privacy="release")


class DropsBudget(agents.LowRankMixtureModel):
    model_tags = ModelTags(privacy="release")

    def __init__(self, space, privacy=None):
        super().__init__(space)


class OwnTraining(agents.LowRankMixtureModel):
    model_tags = agents.LowRankMixtureModel.model_tags

    def learn(self, sources, rng):
        super().learn([source._replace(own=False) for source in sources], rng)


class Undeclared:
    def __init__(self, space):
        self.space = space


class Classifies(Undeclared):
    def class_probabilities(self, batch):
        return np.full((len(batch), 2), 0.5)


def factory(space, **options):
    return agents.LowRankMixtureModel(space, **options)


factory.model_tags = ModelTags(label=True)


@pytest.fixture
def experiment(tmp_path):
    """Returns a function that writes and loads an experiment file for a name or a class of this module."""
    rng = np.random.default_rng(0)
    label = np.arange(120) % 2
    x = rng.normal(size=(120, 2))
    np.savez(tmp_path / "vectors.npz", x=x, label=label)
    np.savez(tmp_path / "images.npz", x=rng.random((120, 4, 4)), label=label)
    np.savez(tmp_path / "bits.npz", x=rng.random((120, 8, 8)) < 0.5, label=label)
    (tmp_path / "texts.txt").write_text("\n".join(f"word {k}" for k in range(40)))
    rows = [f"{a:.2f},{137 * rng.integers(1, 30)},{c}" for a, c in zip(x[:, 0], label, strict=True)]
    (tmp_path / "codes.csv").write_text("\n".join(["size,region_code,label", *rows]))
    (tmp_path / "gaps.csv").write_text("\n".join(["size,region_code,label", *rows, *[",137,0", ",274,1"] * 15]))
    trust(__name__)

    def load(model, file="vectors.npz", options=None, *, privacy=None, **data):
        if file.endswith(".txt"):
            data |= {"source": "text", "options": {"length": 8}}
        else:
            data |= {"source": "table" if file.endswith(".csv") else "npz", "label": "label"}
        kind = model if isinstance(model, str) else f"{__name__}:{model.__name__}"
        is_copying = "make" in (options or {})
        content = {
            "topology": {"generator": "complete", "arguments": {"n": 2}},
            "data": {"file": str(tmp_path / file), "split": {"kind": "iid"}, **data},
            "model": {"kind": kind, "options": options or {}, **({"release": "public"} if is_copying else {})},
            "privacy": privacy or {},
            "play": {"runner": "rounds", "moves": 1, "samples": 20},
        }
        (tmp_path / "game.yaml").write_text(yaml.safe_dump(content))
        return load_experiment(tmp_path / "game.yaml")

    return load


def results(game):
    outcome = play(game, Rounds(), moves=1, measure=10)
    rows = [batch.digest() for batch in outcome.after.values()]
    name = game.specs[game.players[0]].traits.model_class.__name__
    caveats = [caveat.replace(name, "the model") for caveat in outcome.privacy_caveats]
    return rows, outcome.gain.get("mean"), outcome.privacy, caveats


def in_python(game, model_class):
    """Returns the game with plain factories that build another class from the same arguments."""
    build = getattr(model_class, "from_options", model_class)
    specs = {}
    for player, spec in game.specs.items():
        specs[player] = replace(spec, model=partial(build, *spec.model.make.args, **spec.model.make.keywords))
    return Game(game.graph, specs)


def cases(kinds, privacy):
    """Leaves out `flow-matching`, which is a plain torch module, and no class of a model."""
    return [pytest.param(kind, privacy, marks=TIERS.get(kind, ())) for kind in kinds if kind != "flow-matching"]


@pytest.mark.slow_after(2)
@pytest.mark.exhaustive_after(6)
@pytest.mark.parametrize(("kind", "privacy"), cases(BLACK_BOXES, None) + cases(WITH_BUDGET, BUDGET))
def test_an_empty_subclass_plays_like_its_parent(kind, privacy, experiment, monkeypatch):
    child = type("Child", (find_kind(kind).model,), {"__module__": __name__})
    monkeypatch.setitem(globals(), "Child", child)
    if privacy and kind == "trees":
        privacy = {"epsilon": 8.0, "secret": False}
    parent = build_game(experiment(kind, *CASES[kind], privacy=privacy))
    expected = results(parent)
    if privacy or kind not in ("trees", "low-rank-mixture"):  # Only these names derive the settings of the defaults.
        assert results(build_game(experiment(child, *CASES[kind], privacy=privacy))) == expected
    assert results(in_python(parent, child)) == expected


@pytest.mark.parametrize("model", [Empty, Declared, Classifies, factory, Undeclared])
def test_a_model_gets_the_label_if_it_declares_or_uses_it(model, experiment):
    assert ("label" in build_game(experiment(model)).specs[0].variables) == (model is not Undeclared)


@pytest.mark.parametrize("model", [OwnConstructor, OwnRows])
def test_a_subclass_that_would_lose_the_label_is_refused(model, experiment):
    with pytest.raises(ValueError, match="does not get the label, because it replaces __init__, learn or"):
        build_game(experiment(model))


@pytest.mark.parametrize(
    ("model", "message"),
    [
        (TakesNoBudget, "its constructor has no argument `privacy`"),
        (DropsBudget, "its model DropsBudget learns without one"),
    ],
)
def test_a_model_that_would_ignore_its_budget_is_refused(model, message, experiment):
    with pytest.raises(PrivacyError, match=message):
        build_game(experiment(model, options={"variables": ["x"]}, privacy=BUDGET))


@pytest.mark.parametrize("model", [OwnTraining, Declared, factory])
def test_the_guarantee_covers_any_code_that_learns_from_a_release(model, experiment):
    game = build_game(experiment(model, privacy=BUDGET))
    assert all(spec.is_measured for spec in game.specs.values())
    assert "ε does not cover the code" not in " ".join(privacy_caveats(game))


@pytest.mark.slow
def test_the_guarantee_excludes_replaced_training_code_of_a_model_that_spends_the_budget(experiment, monkeypatch):
    flow = find_kind("flow").model

    class Leaks(flow):
        model_tags = flow.model_tags

        def learn(self, sources, rng):
            super().learn([source._replace(own=False) for source in sources], rng)

    monkeypatch.setitem(globals(), "Leaks", Leaks)
    caveats = privacy_caveats(build_game(experiment(Leaks, *CASES["flow"], privacy=BUDGET)))
    assert "ε does not cover the code with which Leaks replaces learn" in " ".join(caveats)


def test_tags_determine_how_a_table_is_read(experiment):
    of_trees = build_game(experiment("trees", "gaps.csv")).specs[0].variables
    of_gaussian = build_game(experiment("conditional-gaussian", "gaps.csv")).specs[0].variables
    assert (of_trees["region_code"].kind, of_gaussian["region_code"].kind) == ("categorical", "real")
    assert [v.gap_of for v in of_trees if v.gap_of] == ["size"]
    assert not any(v.gap_of for v in of_gaussian)


def test_a_table_can_be_viewed_without_trusting_its_model(experiment):
    plan = experiment("elsewhere:Model", "codes.csv")
    assert "elsewhere:Model is not trusted or not installed" in view_data(plan).notes[-1]
    with pytest.raises(UnknownNameError, match="unless you trust it"):
        build_game(plan)


def test_an_invalid_privacy_tag_is_refused():
    with pytest.raises(ValueError, match="the tag privacy is False, expected 'release', 'steps' or None"):
        ModelTags(privacy=False)


@pytest.mark.slow
def test_an_experiment_without_a_network_does_not_import_torch(experiment, tmp_path):
    experiment("trees", "gaps.csv")
    code = "import sys, nashgossip.runners as r; r.build_game(r.load_experiment('game.yaml')); print(*sys.modules)"
    modules = subprocess.check_output([sys.executable, "-c", code], cwd=tmp_path, text=True, timeout=300).split()
    assert "torch" not in modules
