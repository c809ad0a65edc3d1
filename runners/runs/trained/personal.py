"""Storing the trained personal models of a run, and loading them."""

from collections.abc import Callable, Collection, Hashable, Mapping
from dataclasses import asdict
from functools import cache, partial
from pathlib import Path
from typing import Any

import numpy as np

from ....agents.metrics.scoring.own_population import class_counts
from ....agents.models.protocol import Array, lift_budget
from ....agents.personal.building import build_personal, personal_model_of
from ....games import FleetGame, Game, PlayerSpec, Space, Variable
from ....games.checks.personal_scope import personal_variables
from ....games.game import site_titles
from ....games.model_traits import building_on_cpu
from ....games.personal import ENSEMBLE
from ....topology._support.user_code.identity import accepting_side_effects
from ....topology.graph import first_names
from ...engines.observation import Observation
from ...evaluation.outcome import Outcome
from ...experiments.experiment import with_sites
from ...experiments.files.loading import load_stored
from ...experiments.sections.model.personal import personal_of, personal_sections
from ...experiments.sections.player_names import node_named
from ...storage.checkpoints import CheckpointStore
from ...storage.formats import load_fitted
from ...storage.model_files import index_entry, state_of, write_index
from ...storage.stored import Stored
from ..directory import PERSONAL_MODELS
from ..run import Run
from .stored_models import stored_label, stored_players


@accepting_side_effects()
def load_personal(run: Stored | Outcome, player: Hashable) -> Any:
    """Returns a player's personal model as it was trained at the end of a run, on the CPU.

    A generative model is returned as it is. A classifier is returned in a wrapper with `space` and
    `class_probabilities(batch)`, whose attribute `network` or `estimator` is the trained torch or scikit-learn object.
    A scikit-learn classifier is fitted again from its stored training rows and seed, because runs store no pickle.
    Its `feature_names_in_` and `classes_` show whether it takes a frame, and which labels it predicts.
    The wrapper of a regressor has `predict_values(batch)`, which returns values on the scale of the variable. The
    variable's `units` convert them to the unit of the file. `ensemble` has neither `network` nor `estimator`.
    The model predicts for the population of all players; `predict` also serves the player's own.

    Arguments:
        run: a `Run`, its directory, its URL, or the outcome of `play`. The module of a user's model must be trusted;
            see `topology.trust`.
        player: the name of the player's site, or else of its node in the graph.

    Raises:
        ValueError: the run holds no trained personal model of this player.
    """
    sites = sites_of(run)
    return personal_at(run, node_named(str(player), sites) if sites else player)


def personal_at(run: Stored | Outcome, node: Hashable) -> Any:
    """Returns the result of `load_personal` for a node of the graph."""
    player = str(node)
    if isinstance(run, Outcome):
        trained = {str(name): name for name in run.personal_states}
        _require_trained(player, trained, run)
        state = run.personal_states[trained[player]]
        new_model: Callable[[], Any] = partial(personal_model_of, _specs(run)[trained[player]], 0)
    else:
        stored = Run.existing(run)
        index = _index(stored)
        _require_trained(player, index["players"], stored)
        names = index["names"]
        position = names.index(player)
        entry = index["players"][player]
        space = Space(tuple(Variable(**v) for v in entry["space"]))
        label = entry["label"]
        state = state_of(stored.path / PERSONAL_MODELS, entry)
        experiment = with_sites(load_stored(stored.folder, needs=("model.",)), sites_of(stored))
        personal = personal_of(experiment, personal_sections(experiment, names)[player], position, space, label)
        new_model = partial(build_personal, personal, space, label, 0)
        if personal.like_generator:
            new_model = stored_players(stored)[1][position].new_model
    with building_on_cpu():
        model = new_model()
    lift_budget(model)
    load_fitted(model, state)
    return model


def personal_owners(run: Stored | Outcome) -> list[str]:
    """Returns the names of the players whose trained personal models a run or an outcome holds."""
    if isinstance(run, Outcome):
        return [str(name) for name in run.personal_states]
    return list(_index(Run.existing(run))["players"])


def has_default_predictor(run: Stored | Outcome) -> bool:
    """Returns whether the personal model is `ensemble`, which a run can have without asking for it."""
    if isinstance(run, Outcome):
        return all(spec.personal.name == ENSEMBLE for spec in _specs(run).values() if spec.personal is not None)
    return Run.existing(run).experiment.model.personal.kind == ENSEMBLE


def stored_class_counts(run: Run, player: str) -> Array | None:
    """Returns the `class_counts` of a player's private rows, or None if the run did not store them."""
    counts = _index(run).get("class_counts", {})
    return np.array(counts[player], np.float64) if player in counts else None


def keep_personal(run: Path, game: Game | FleetGame, last: Observation) -> None:
    """Writes the index of the personal models, and the class counts of the players, to `personal/`.

    They are kept apart from `models/`, because no privacy budget covers them.
    """
    if not isinstance(game, Game):
        return
    described = cache(lambda space: [asdict(variable) for variable in space])
    players = {}
    for player, state in last.personal_states.items():
        space, label = personal_variables(game.specs[player])
        players[str(player)] = {"space": described(space), "label": label, **index_entry(run / PERSONAL_MODELS, state)}
    counts = {}
    for player, spec in game.specs.items():
        if (own := class_counts(spec.parts, stored_label(spec))) is not None:
            counts[str(player)] = own.tolist()
    if players or counts:
        tree = {"names": [*map(str, game.players)], "players": players, "class_counts": counts}
        write_index(run / PERSONAL_MODELS, tree)


def sites_of(run: Stored | Outcome) -> dict[str, str | None]:
    """Returns the site of each player, by the name of its node."""
    if not isinstance(run, Outcome):
        return {one["player"]: one.get("owner") or one["player"] for one in Run.existing(run).players or ()}
    return {str(player): spec.owner for player, spec in _specs(run).items()}


def _index(run: Run) -> Any:
    store = CheckpointStore(run.folder, PERSONAL_MODELS)
    return store.load(0) if store.numbers() else {"players": {}}


def _require_trained(player: str, trained: Collection[str], run: Run | Outcome) -> None:
    where = "this outcome" if isinstance(run, Outcome) else run.path
    if not trained:
        raise ValueError(
            f"{where} holds no personal model; a run keeps them if it has model.personal and data.where=driver, and "
            "was played to its end"
        )
    if player not in trained:
        titles = site_titles(sites_of(run))
        others = first_names([titles.get(one, one) for one in trained], 10)
        raise ValueError(
            f"{where} holds no personal model of player {titles.get(player, player)}; choose one of {others}"
        )


def _specs(outcome: Outcome) -> Mapping[Hashable, PlayerSpec]:
    return {} if outcome.examiner is None else outcome.examiner.game.specs
