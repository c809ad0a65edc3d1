"""Shadow games, which replay a run with other splits into training rows and held-out rows."""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from ...agents import ModelError
from ...agents.models.seeding import draw_seed
from ...agents.streams import keyed_stream
from ...games import Game, GameError
from ..engines.published import PublishedBatch, PublishedBatches
from ..experiments.building import build_engine
from ..experiments.engine_settings import in_one_process
from ..experiments.experiment import Experiment
from ..experiments.sections.privacy.budgets import with_new_noise
from .gaps import MaskedRows
from .groups import numbered
from .victims import Victim, row_count

_SHADOW = 1022
"""The spawn key that separates the random stream of shadow games from other streams with the same seed."""

_TRIES = 10
"""The largest number of holdout splits that are tried for one shadow game.

Another split is tried if a player's model cannot be trained on the rows that the split gives it.
"""


@dataclass(frozen=True, eq=False)
class ShadowGame:
    """The result of one shadow game, a replay of a run with a different split into training and held-out rows.

    Arguments:
        learned: for each player, a mask of the rows that its model was trained on, `[m + n]`. The m training rows of
            the audited run come first, followed by its n held-out rows.
        batches: the published batches, recorded in the same way as in the audited run.
    """

    learned: Mapping[Hashable, NDArray[np.bool_]]
    batches: Sequence[PublishedBatch]


def shadow_games(
    experiment: Experiment, game: Game, victims: Sequence[Victim], count: int, *, seed: int
) -> Iterator[ShadowGame]:
    """Replays the game several times, each time with a different holdout set of the original size.

    Every row is held out in the same number of games, up to a difference of one. Rows keep their missing values, and
    canaries stay among the training rows. This models a strong attacker, who knows the graph, α, the models, and a pool
    of rows that contains the private rows.

    Arguments:
        experiment: the experiment that was played. For a run on `ray`, its equivalent `in_one_process` is
            used.
        victims: the attacked players. If their rows have groups, whole groups are held out, as many as in the run.
        count: the number of games.
        seed: the seed of the games and of the splits. This seed is independent of the seed of the run.

    Raises:
        GameError: ten consecutive splits left a player with rows that its model cannot train on.
        ModelError: as for `GameError`, but the model failed while the game was being played.
    """
    experiment = in_one_process(experiment)
    rng = keyed_stream(seed, _SHADOW)
    whole, numbers, times_out = {}, {}, {}
    for victim in victims:
        player = victim.player
        space = game.space(player).intersection(victim.space)  # The variables have the order of the model.
        whole[player] = MaskedRows.of(victim.members + victim.others, space)
        numbers[player], groups = numbered(victim.groups, len(whole[player]))
        times_out[player] = np.zeros(groups, dtype=np.int64)
    for _ in range(count):
        for attempt in range(1, _TRIES + 1):
            learned = {}
            for victim in victims:
                player = victim.player
                times = times_out[player]
                # Hold out the rows or groups that were held out least often so far, and break ties at random.
                ranks = np.lexsort((rng.random(len(times)), times)).argsort()
                held_out = np.unique(numbers[player][row_count(victim.members) :])
                learned[player] = ranks[numbers[player]] >= len(held_out)
            try:
                batches = _play_shadow(experiment, game, whole, learned, draw_seed(rng))
                break
            except GameError, ModelError, ValueError:
                if attempt == _TRIES:
                    raise
        for player, mask in learned.items():
            times_out[player][np.unique(numbers[player][~mask])] += 1
        yield ShadowGame(learned, batches)


def _play_shadow(
    experiment: Experiment,
    game: Game,
    pools: Mapping[Hashable, MaskedRows],
    learned: Mapping[Hashable, NDArray[np.bool_]],
    seed: int,
) -> list[PublishedBatch]:
    """Plays one shadow game, and returns the batches that its players published.

    `pools` holds the training and held-out rows of each attacked player. The player's mask in `learned` selects the
    rows on which the player trains.
    """
    specs = with_new_noise(game.specs, seed)
    for player, pool in pools.items():
        mask = learned[player]
        chosen = pool.select(np.flatnonzero(mask)).parts()
        if experiment.audit.canaries:
            canaries = specs[player].parts[0].select(slice(-experiment.audit.canaries, None))
            chosen = MaskedRows.of([*chosen, canaries], pool.batch.space).parts()
        specs[player] = replace(
            specs[player], data=chosen[0] if len(chosen) == 1 else chosen, holdout=None, holdout_with_gaps=()
        )
    game, settings = Game(game.graph, specs, anchored=game.anchored), experiment.play
    engine = build_engine(experiment, game)
    if experiment.audit.batches:
        kept = PublishedBatches.of(game, experiment.audit.batches, experiment.audit.stride)
        engine = engine.with_options(every=settings.moves).with_outputs(kept)
        for _ in engine._observe(game, seed=seed, moves=settings.moves):
            pass
        return kept.batches
    kept = PublishedBatches.of(game, 1, keep_first=True)  # The limits of a stored run could exclude a victim.
    engine = engine.with_options(every=1).with_outputs(kept)
    for _ in engine._observe(game, seed=seed, moves=settings.moves):
        if pools.keys() <= {one.sender for one in kept.batches}:
            break
    return kept.batches
