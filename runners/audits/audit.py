"""Membership inference attacks on each player's private rows. Attackers are placed at each distance in the graph.

`audit_batches` attacks each player at each distance, and `_finding` assembles the results. The module `victims` chooses
the targets, `membership` and `table_attacks` have the attacks, `shadows` replays the game, and `gaps` imputes missing
values. `auc` has the confidence intervals and the tests, and `findings` has the verdict.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass, field, replace

import networkx as nx
import numpy as np

from ...agents import ModelError
from ...agents.models.protocol import limited_threads
from ...agents.models.sampling import classes_of
from ...agents.streams import keyed_stream
from ...games import Batch, Game
from ...games.checks.privacy_caveats import privacy_caveats
from ...games.game import site_of
from ...games.specs.rows import exchangeable_rows
from ...topology._support.phrases import error_text
from ...topology._support.user_code.identity import accepting_side_effects
from ...topology._support.values.mappings import by_key, by_position
from ..engines.published import NoBatchesError, PublishedBatch, read_published
from ..experiments.experiment import Experiment
from ..experiments.files.loading import load_stored, written_content
from ..experiments.sections.model.devices import on_present_devices
from ..runs.continuing import require_known_rows, require_same_rows
from ..runs.leaks import measures_leak
from ..runs.provenance import requests_in
from ..runs.run import Run
from ..runs.trained.preprocessors import game_with_rows
from ..scoring.variety import common_space
from ..storage.stored import Stored
from .auc import FEWEST_ROWS, RowScores, auc_test, strongest_attack
from .copied_rows import copies, reconstruction
from .findings import LIKELIHOOD_RATIO, Audit, Finding, auc_bound, budgets_of, concluded, exposed, pooled_attacks
from .gaps import MaskedRows
from .groups import by_membership, few_of_each_group, one_of_each_group
from .membership.attacks import MOST_SENT, attack_player
from .membership.combination import with_combination
from .membership.likelihood_ratio import likelihood_ratio
from .membership.moments import by_class, least_squares
from .row_encoder import MOST_ROWS, Matrix, RowEncoder, distances, evenly_spaced_rows, thinned_rows
from .shadows import shadow_games
from .table_attacks import attack_table, is_table
from .victims import (
    Victim,
    batches_by_sender,
    earliest_messages,
    label_in,
    message_graph,
    row_count,
    victims_of,
)

_FARTHEST = 3
"""The default maximum distance in the graph between an attacker and its target."""

_QUICK_ROWS = 200
"""The largest number of held-out rows of a player that `quick_membership` scores."""

_SHADOWS = 32
"""The default number of shadow games."""

_FEWEST_SHADOWS = 8
"""The minimum number of shadow games for the likelihood-ratio attack.

A shadow game is a replay of the run with a different split into training and held-out rows.
"""

_FIRST_MESSAGE = (
    "A player's first message comes from its private rows alone, and can leak more than the later ones. It was not "
    "kept; to audit it, play with audit.batches=1 and audit.stride=1000000."
)

_ONLY_FIRST = (
    "The run kept only each player's first message, which comes from its private rows alone. To audit later messages "
    "and more distant attackers, play with audit.batches=20."
)

_GROUPED = (
    "The rows have groups (data.group), so all tests count groups. Membership inference uses the mean score of a "
    "group, and the attacks on tables use one random row of it. A group counts as copied if any of its rows is."
)

_BALANCED = (
    "Messages are class-balanced. The attacks use their rows but not their weights, which disclose the exact class "
    "shares of the sender's model."
)

_STRATIFIED = (
    "Messages are stratified, so a single one can reveal its sender's parameters almost exactly. These attacks do not "
    "use the order statistics of real values, from which an attacker can learn more than from their mean."
)


@accepting_side_effects()
def audit_run(
    run: Stored,
    *,
    shadows: int | None = None,
    seed: int = 0,
    on_step: Callable[[float, float, str], None] = lambda done, total, words: None,
) -> Audit:
    """Runs membership inference attacks on the published batches that a run has stored.

    Private rows are never stored, so they are rebuilt from the experiment and its seed. An attacker at distance d from
    the target player pools the batches of all players that are at distance d − 1 from the target. The attacker may
    therefore have more rows than any single receiver gets. Missing values are imputed from the nearest sent row.

    On `ray` in real time, a crashed player loses the messages since its last checkpoint or measurement. Shadow games
    have no real-time delays or crashes. To keep only the first messages of an experiment, set `audit.batches=1` and
    `audit.stride=1000000`.

    Arguments:
        run: a `Run`, its directory or its URL. The experiment must have `audit.batches` above 0, unless the run was
            started as `nashgossip run PATH`. Such a run keeps its first messages, which are attacked at distance 1.
        shadows: the number of shadow games for the likelihood-ratio attack, or 0 to skip that attack. Each shadow game
            replays the whole run with a different split into training and held-out rows. The default is 32 with
            `audit.batches`, and otherwise 0.
        seed: the seed of all randomness in the audit.
        on_step: a progress callback that receives the number of finished steps, the total number of steps and a
            description. The count restarts for each kind of attack.

    Raises:
        RunDirectoryError: `run` is not a run directory, or its players would now get other rows.
        NoBatchesError: the run stored no published batches.
        ValueError: `shadows` is negative or between 1 and 7, or the game cannot be built.
    """
    if shadows and shadows < _FEWEST_SHADOWS:
        raise ValueError(f"shadows is {shadows}, expected 0 for none, or at least {_FEWEST_SHADOWS} games")
    directory = Run.existing(run)
    experiment = directory.experiment
    only_first = experiment.audit.batches == 0
    if only_first and not measures_leak(requests_in(directory.about), experiment):
        raise NoBatchesError(
            f"{directory.path} has kept no published batches (audit.batches is 0); play it again with audit.batches=20"
        )
    require_known_rows(directory)
    experiment, notes = on_present_devices(load_stored(directory.folder))
    game = game_with_rows(directory.folder, experiment)
    if experiment.data.where == "driver":  # Otherwise the run's hash covers no rows.
        require_same_rows(directory, game)
    assert isinstance(game, Game)  # only the fleet engine plays a `FleetGame`
    kept = read_published(directory.folder, game)
    if shadows is None:
        shadows = 0 if only_first else _SHADOWS
    farthest = 1 if only_first else _FARTHEST  # A first message does not depend on the rows of other players.
    audit = audit_batches(experiment, game, kept, shadows=shadows, seed=seed, on_step=on_step, max_distance=farthest)
    notes = [f"{note[0].upper()}{note[1:]}." for note in notes if audit.shadows]
    if only_first:
        notes += [_ONLY_FIRST, *_missing_first_messages(game, kept)]
    return replace(audit, notes=(*audit.notes, *notes), settings=written_content(directory.experiment))


def audit_batches(
    experiment: Experiment,
    game: Game,
    kept: Sequence[PublishedBatch],
    *,
    shadows: int = _SHADOWS,
    seed: int = 0,
    on_step: Callable[[float, float, str], None] = lambda done, total, words: None,
    max_distance: int = _FARTHEST,
) -> Audit:
    """Audits a game that was played in this process; see `audit_run`.

    Arguments:
        kept: the published batches that were recorded.
        shadows, seed, on_step: as for `audit_run`.
        max_distance: the largest distance, in edges, between an attacker and its target. With 1, only direct receivers
            are considered as attackers, which is much faster.
    """
    notes = list(privacy_caveats(game))
    if game.exchange is not None and game.exchange.forwards:
        notes.append(
            f"Players forwarded the {game.exchange.forwards} of other players. The attacks use only rows from the "
            "archived messages, which mix several owners, so a receiver can learn at least as much."
        )
    elif experiment.play.exchange != "data":
        notes.append(
            "Players shared their parameters. The attacks use only rows that can be generated from these parameters, "
            "so the parameters leak at least as much."
        )
    units = _units(game, kept, victims_of(experiment, game, notes), notes, max_distance)
    if not any(unit.victim.whole for unit in units):
        shadows = 0
    for number, unit in enumerate(units):
        on_step(number, len(units), f"attack on {unit}")
        with limited_threads(1):
            _attack(unit, keyed_stream(seed, number))
    played = 0
    if shadows:
        played = _shadow_attack(experiment, game, units, shadows, seed, notes, on_step)
    elif units:
        notes.append("The likelihood-ratio attack was left out: no shadow games were played (--shadows).")
    _combine_attacks(units)
    findings = []
    for number, unit in enumerate(units):
        on_step(number, len(units), f"further attacks on {unit}")
        with limited_threads(1):
            findings.append(_finding(game, unit, keyed_stream(seed, number, 1)))
    if any(one.sequence > 0 and game.specs[one.sender].start == "data" for one in earliest_messages(kept)):
        notes.append(_FIRST_MESSAGE)
    if any(spec.stratified for spec in game.specs.values()):
        notes.append(_STRATIFIED)
    if any(unit.victim.groups is not None for unit in units):
        notes.append(_GROUPED)
    if any(spec.balanced for spec in game.specs.values()):
        notes.append(_BALANCED)
    return concluded(experiment, tuple(findings), played, notes, budgets_of(game), _untested(game, kept, units))


def quick_membership(
    experiment: Experiment, game: Game, kept: Sequence[PublishedBatch], *, distance: int = 1
) -> tuple[float | None, float | None]:
    """Returns the AUC of the `strongest_attack` on the honest players, and its share of members found.

    The attacker is `distance` edges away from a player, as in `audit_run`. By default it is a direct receiver.

    This is the quick part of an audit. It runs only the attacks that need no replays of the game (shadow games),
    and uses at most 200 held-out rows of each player without groups. A value is None if no message was kept, or
    if there are too few rows for it.
    """
    victims = [victim for victim in victims_of(experiment, game, []) if victim.spec.conduct is None]
    units = [unit for unit in _units(game, kept, victims, [], distance) if unit.distance == distance]
    scores = []
    for number, unit in enumerate(units):
        others, rng = unit.others, np.random.default_rng(number)
        if others.groups is None:  # A sample would make the held-out groups smaller than the training groups.
            others = others.select(rng.permutation(len(others))[:_QUICK_ROWS])
        with limited_threads(1):
            scores.append(attack_player(unit.members, others, unit.received(), unit.label, rng))
    return strongest_attack(with_combination(scores)) or (None, None)


def _missing_first_messages(game: Game, kept: Sequence[PublishedBatch]) -> Iterator[str]:
    """Yields notes on the players whose first message a run should have kept, but lacks."""
    if (senders := len({one.sender for one in kept})) < len(game.specs):
        yield (
            f"The run kept the messages of {senders:,} of {len(game.specs):,} players. No attack covers the others, "
            "with or without shadow games."
        )
    if late := len({one.sender for one in kept if one.sequence}):
        yield f"The first messages of {late:,} players were lost or not stored, so later ones were attacked instead."


def _untested(game: Game, kept: Sequence[PublishedBatch], units: Sequence[_Unit]) -> dict[Hashable, str]:
    """Returns the players that the audit did not fully test, as a mapping from player to reason.

    This includes players that were tested on only some of their training rows.
    """
    senders = {one.sender for one in kept}
    attacked = {unit.victim.player: unit for unit in units if unit.distance == 1}
    reasons = {}
    for player in game.players:
        spec, unit = game.specs[player], attacked.get(player)
        members, others = map(row_count, exchangeable_rows(spec))
        if not spec.rows or spec.commons:
            reasons[player] = "no private rows"
        elif spec.summary is not None:
            reasons[player] = "the game holds only a summary of the rows; use audit_run"
        elif not others:
            reasons[player] = "no held-out rows; set data.holdout above 0"
        elif min(members if unit is None else len(unit.members), others) < FEWEST_ROWS:
            rows = "complete training rows" if members < spec.rows else "training rows"
            reasons[player] = f"fewer than {FEWEST_ROWS} {rows} or held-out rows, too few for a separate test"
        elif player not in senders:
            reasons[player] = "no message was published and kept"
        elif spec.groups is not None and (unit is None or auc_test([unit.scores["nearest"]]) is None):
            reasons[player] = f"fewer than {FEWEST_ROWS} training groups or held-out groups could be attacked"
        elif unit is None:
            reasons[player] = "the messages have no variable in common with the private rows"
        elif members < spec.rows:
            reasons[player] = "incomplete rows were not attacked, as none was held out; raise data.holdout"
    return {site_of(game.graph, player): reason for player, reason in reasons.items()}


@dataclass(frozen=True, eq=False)
class _Unit:
    """The data for attacking one player. The attacker is at a given distance from that player.

    It holds the player's training rows, the player's held-out rows, and the rows that the attacker receives. All three
    sets of rows are restricted to the variables that they have in common.
    """

    victim: Victim
    distance: int
    publishers: tuple[Hashable, ...]
    published: tuple[Batch, ...]
    members: MaskedRows
    others: MaskedRows
    encoder: RowEncoder
    label: str | None
    first: Batch | None
    """The victim's first message, if the attacker receives it among others."""
    scores: dict[str, RowScores] = field(default_factory=dict)
    """The membership scores of the training rows and the held-out rows, by attack name. Each attack adds its entry."""

    def __str__(self) -> str:
        return f"player {self.victim.spec.owner or self.victim.player} at distance {self.distance}"

    def received(self) -> Batch:
        """Returns all published rows that the attacker receives, as one batch.

        The result is not cached, because keeping such a batch for every player and distance would take much memory.
        """
        return Batch.concatenate([b.restrict(self.encoder.space) for b in self.published])


def _units(
    game: Game, kept: Sequence[PublishedBatch], victims: Sequence[Victim], notes: list[str], farthest: int
) -> list[_Unit]:
    by_sender = batches_by_sender(kept)
    firsts = {one.sender: one.batch for one in earliest_messages(kept) if one.sequence == 0}
    graph = message_graph(game)
    positions = by_position(game.players)
    units = []
    for victim in victims:
        steps = nx.single_source_shortest_path_length(graph, victim.player, cutoff=farthest - 1)
        senders = sorted((p for p in steps if p in by_sender), key=positions.__getitem__)
        for distance in range(1, farthest + 1):
            publishers = tuple(p for p in senders if steps[p] == distance - 1)
            batches = [b for p in publishers for b in by_sender[p]]
            space = common_space([victim.space, *(b.space for b in batches)]) if batches else None
            if space is None:
                continue
            members, others = victim.sides(space)
            encoder = RowEncoder(members.followed_by(others).batch)
            label = label_in(space, victim.spec)
            first = firsts.get(victim.player) if distance == 1 and len(batches) > 1 else None
            units.append(_Unit(victim, distance, publishers, tuple(batches), members, others, encoder, label, first))
    most = max((sum(map(len, unit.published)) for unit in units), default=0)
    if most > MOST_ROWS:
        notes.append(
            f"An attacker received up to {most:,} published rows. Distances use at most {MOST_ROWS:,} "
            f"evenly spaced rows, and the other membership inference attacks at most {MOST_SENT:,}."
        )
    return units


def _attack(unit: _Unit, rng: np.random.Generator) -> None:
    """Runs the membership inference attacks that need no replays of the run, and stores their scores in `unit`."""
    unit.scores.update(attack_player(unit.members, unit.others, unit.received(), unit.label, rng))
    if unit.first is not None:  # Later messages dilute it with the rows of other players.
        alone = attack_player(unit.members, unit.others, unit.first.restrict(unit.encoder.space), unit.label, rng)
        unit.scores.update({f"{name}, first message": scores for name, scores in alone.items()})


def _combine_attacks(units: Sequence[_Unit]) -> None:
    """Adds the combination of all attacks to the scores of each unit. Each distance has its own weights."""
    for alike in by_key((unit.distance, unit) for unit in units).values():
        for unit, scores in zip(alike, with_combination([unit.scores for unit in alike]), strict=True):
            unit.scores.update(scores)


def _shadow_attack(
    experiment: Experiment,
    game: Game,
    units: Sequence[_Unit],
    shadows: int,
    seed: int,
    notes: list[str],
    on_step: Callable[[float, float, str], None],
) -> int:
    """Runs the likelihood-ratio attack, stores its scores in `units`, and returns the number of shadow games played.

    A shadow game is a replay of the run with a different split into training and held-out rows. A player is attacked
    only if all of its training rows are exchangeable with its held-out rows, so that any of them could have been held
    out.
    """
    attacked = [unit for unit in units if unit.victim.whole]
    victims = list(dict.fromkeys(unit.victim for unit in attacked))
    learned, statistics = [], []  # one entry per game
    on_step(0, shadows, "shadow games")
    try:
        for number, shadow in enumerate(shadow_games(experiment, game, victims, shadows, seed=seed), 1):
            on_step(number, shadows, f"{number} of {shadows} shadow games")
            by_sender = batches_by_sender(shadow.batches)
            heard = {unit: tuple(b for p in unit.publishers for b in by_sender.get(p, [])) for unit in attacked}
            with limited_threads(1):
                statistics.append({unit: _statistics(replace(unit, published=heard[unit])) for unit in attacked})
            learned.append(shadow.learned)
    except (ModelError, ValueError) as error:
        why = error_text(error)
        notes.append(f"Only {len(learned)} of {shadows} shadow games could be played ({why}).")
    if len(learned) >= _FEWEST_SHADOWS:
        for unit in attacked:
            masks = np.stack([by_player[unit.victim.player] for by_player in learned])
            in_shadows = np.stack([by_unit[unit] for by_unit in statistics])
            ratios = likelihood_ratio(masks, in_shadows, _statistics(unit))
            unit.scores[LIKELIHOOD_RATIO] = by_membership(ratios, len(unit.members), unit.victim.groups)
    return len(learned)


def _statistics(unit: _Unit) -> Matrix:
    """Returns the features of the likelihood-ratio attack, `[n, 2]`.

    They are a row's score from `least_squares`, and the negative log of its distance to the nearest published row.
    """
    received = thinned_rows(unit.received(), MOST_SENT)
    rows = unit.members.followed_by(unit.others).imputed(thinned_rows(received), unit.encoder)
    candidates, sent = unit.encoder.encode(rows), unit.encoder.encode(received)
    means = by_class(candidates, classes_of(rows, unit.label), sent, classes_of(received, unit.label), least_squares)
    near = distances(candidates, evenly_spaced_rows(sent, MOST_ROWS))[:, 0]
    return np.stack([means, -np.log(near + 1e-3)], axis=1)


def _canary_scores(unit: _Unit) -> dict[str, RowScores]:
    """Scores the canaries against their decoys. They have no classes, because each of their values is independent."""
    if unit.victim.canaries is None:
        return {}
    encoder, received = unit.encoder, thinned_rows(unit.received(), MOST_SENT)
    donors = thinned_rows(received)  # Held-out rows may hold variables that the canaries lack.
    rows = MaskedRows.of([*unit.victim.canaries, donors], encoder.space).select(slice(-len(donors)))
    candidates = encoder.encode(rows.imputed(donors, encoder))
    scores = {
        "nearest": -distances(candidates, encoder.encode(donors))[:, 0],
        "least-squares": least_squares(candidates, encoder.encode(received)),
    }
    return {name: by_membership(values, len(unit.victim.canaries[0]), None) for name, values in scores.items()}


def _finding(game: Game, unit: _Unit, rng: np.random.Generator) -> Finding:
    """Returns the audit results for one attacked player and one distance of the attacker in the graph.

    The function summarises the membership inference scores that are stored in `unit`, and searches for copied rows. It
    also runs the attacks on canaries (artificial training rows) and the attacks on tabular data.
    """
    encoder = unit.encoder
    on_canaries = _canary_scores(unit)
    sides = [unit.members, unit.others]
    members, others = (few_of_each_group(side, 1, rng) for side in sides)
    if unit.victim.groups is not None:  # A group counts as copied if any of its rows is.
        sides = [one_of_each_group(side, copies(side, unit.published)) for side in sides]
    return Finding(
        player=site_of(game.graph, unit.victim.player),
        distance=unit.distance,
        publishers=tuple(site_of(game.graph, player) for player in unit.publishers),
        rows=sum(map(len, unit.published)),
        attacks=pooled_attacks([unit.scores]),
        reconstruction=reconstruction(encoder, sides[0], sides[1], unit.published, thinned_rows(unit.received())),
        canaries=exposed({name: [scores] for name, scores in on_canaries.items()}),
        tables=attack_table(members, others, unit.received(), rng) if is_table(encoder.space) else {},
        bound=auc_bound(unit.victim.spec),
        scores={**unit.scores, **{f"canaries, {name}": scores for name, scores in on_canaries.items()}},
    )
