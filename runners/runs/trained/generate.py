"""Generating synthetic rows from the models of a run, in the columns of a user's table."""

import copy
from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import numpy as np

from ....games import Batch
from ....games.data.sets.words import Alphabet
from ....games.metadata.columns import Column
from ....topology._support.user_code.identity import accepting_side_effects
from ....topology.graph import first_names
from ...evaluation.copied_rows import table_columns
from ...evaluation.outcome import Outcome
from ...experiments.sections.data.loading import lexicon_of
from ...storage.stored import Stored
from ..leaks import caveats_on_rows
from ..run import Run
from .conditions import condition_of, rows_given
from .personal import has_default_predictor, personal_at, personal_owners
from .stored_models import StoredPlayer, player_named, players_of, stored_players
from .synthetic import IN_MEMORY, DeferredBatches, GenerationError, Synthetic
from .within_rules import rule_notes

_MANY_TOO_LOW = 0.01
"""The user gets a note if more than this fraction of a column's generated values is clipped at its lower bound."""

_MOST_ROWS, _MOST_VALUES = 100_000_000, 10_000_000_000
"""The maximum numbers of rows and of values that one call of `generate` may request, summed over all players."""

_SAMPLED_PLAYERS, _SAMPLED_ROWS = 20, 1000
"""The number of players, and the number of rows per player, in the sample that estimates clipping.

If the output is streamed, this sample is used to estimate how many generated values are clipped at a lower bound.
"""


@accepting_side_effects()
def generate(
    run: Stored | Outcome,
    player: Hashable | None = None,
    *,
    rows: int = 1000,
    seed: int = 0,
    given: Mapping[str, Any] | None = None,
    fill_gaps: bool = False,
    personal: bool = False,
) -> Synthetic:
    """Generates synthetic rows from the models of a run. The rows contain only the variables that players publish.

    Neither the private rows nor their source file are needed. By default the rows come from the generators that
    played, which stay within their privacy budgets however many rows are generated. `Synthetic.notes` repeats what
    these budgets do not cover, and the leak that the run has measured.

    An output of up to 1,000,000 values is sampled immediately. Larger outputs are sampled lazily, so that
    `Synthetic.write` needs constant memory. The rows are the same in both cases.

    Arguments:
        run: a `Run`, its directory, its URL, or the outcome of `play(..., keep_states=True)`.
        player: the player whose model is used, by the name of its site or else of its node, or None for all players.
        rows: the number of rows per player.
        seed: the random seed. The same seed gives a player the same rows, whichever other players are selected.
        given: the cells that every row must have, by column, such as `{"diagnosis": "flu"}`. A cell value of None
            requests a missing value. If a player's model cannot generate such rows, the player is left out with a note.
        fill_gaps: whether missing values are filled in. Censored values such as `<5` are kept.
        personal: whether the rows come from the players' personal models instead. No privacy budget covers these rows.

    Raises:
        GenerationError: the run has stored no models, the player has learned nothing, no personal model generates
            rows, no model can satisfy the condition, or more than 100,000,000 rows or 10,000,000,000 values are
            requested in total.
        UnknownNameError: no player has the given name. The message suggests the most similar name.
        ValueError: `rows` is below 1.
    """
    np.random.SeedSequence(seed)  # refuses a bad seed now, even if the rows are drawn later
    if rows < 1:
        raise ValueError(f"rows is {rows}, expected at least 1")
    source = _source_of(run)
    players = source.players
    notes = list(source.notes)

    chosen = None if player is None else player_named(player, players)
    owners = personal_owners(run)
    if personal:
        players = _with_personal_models(run, players, owners, chosen)
        notes.append("the rows come from personal models, which no privacy budget covers; keep them private")
    elif owners and not has_default_predictor(run):
        notes.append("the rows come from the generators that played, and not from the personal models")
    players = _trained(players, notes) if chosen is None else [one for one in players if one.name == chosen.name]
    if given:
        players = _conditioned(players, given, source.columns, notes)
    if fill_gaps:
        players = [replace(one, filled=tuple(source.columns)) for one in players]
    return _sample(replace(source, players=players, notes=notes), rows, seed)


@dataclass(frozen=True)
class _Source:
    """The players that generate rows, the columns and alphabets that decode the rows, and notes for the user."""

    players: Sequence[StoredPlayer]
    columns: tuple[Column, ...]
    alphabets: Mapping[str, Alphabet]
    notes: Sequence[str] = ()


def _source_of(run: Stored | Outcome) -> _Source:
    if not isinstance(run, Outcome):
        stored = Run.existing(run)
        experiment, players, columns, notes = stored_players(stored)
        alphabets = lexicon_of(experiment).alphabets if experiment.data.source == "words" else {}
        return _Source(players, columns, alphabets, [*notes, *caveats_on_rows(stored)])
    if not run.states or run.examiner is None:
        raise GenerationError("this outcome holds no models; play with keep_states=True, on a runner other than fleet")
    game = run.examiner.game
    players = players_of(game, map(run.states.get, game.players), run.seed)
    return _Source(players, table_columns(game), run.examiner.alphabets, caveats_on_rows(run))


def _trained(players: Sequence[StoredPlayer], notes: list[str]) -> list[StoredPlayer]:
    """Returns the players that have learned something, and appends a note on the others to `notes`."""
    trained = [one for one in players if one.state is not None]
    if not trained:
        raise GenerationError("no player has learned anything that it could generate from")
    if untrained := [one.title for one in players if one.state is None]:
        notes.append(f"left out, as they have learned nothing: {', '.join(untrained[:10])}")
    return trained


def _with_personal_models(
    run: Stored | Outcome, players: Sequence[StoredPlayer], owners: Collection[str], wanted: StoredPlayer | None
) -> list[StoredPlayer]:
    """Returns the players that have a personal model, or the wanted one, with that model in place of the generator."""
    if not owners:
        raise GenerationError("this run holds no personal model; play it with model.personal.kind=same")
    personal = [one for one in players if one.name in owners]
    if wanted is not None and wanted.name not in owners:
        others = first_names([one.title for one in personal], 10)
        raise GenerationError(f"player {wanted.title} has no personal model; choose one of {others}")
    replaced = []
    for one in personal if wanted is None else [wanted]:
        model = personal_at(run, one.name)
        if not hasattr(model, "generate"):
            raise GenerationError(
                f"the personal model of player {one.title} is a classifier or regressor, which generates no rows; "
                "use the generator"
            )
        space = one.space._only(model.space)
        replaced.append(replace(one, space=space, new_model=partial(copy.deepcopy, model), state=model.state()))
    return replaced


def _conditioned(
    players: Sequence[StoredPlayer], given: Mapping[str, Any], columns: Sequence[Column], notes: list[str]
) -> list[StoredPlayer]:
    """Returns the players that can generate rows with the given cells, each with its `condition` set.

    If some players are left out, the function appends a note to `notes`. The note names up to ten of them.
    """
    condition = condition_of(given, columns, [one.published() for one in players])
    able = []
    reasons = {}
    for one in players:
        try:
            rows_given(one.model(), condition, 1, np.random.default_rng(0))
        except ValueError as error:
            reasons[one.title] = str(error)
        else:
            able.append(replace(one, condition=condition))
    asked = ", ".join(f"{name}={'' if cell is None else cell}" for name, cell in given.items())
    if not able:
        raise GenerationError(f"no rows with {asked} can be generated: {next(iter(reasons.values()))}; ask for others")
    if reasons:
        notes.append(f"left out, as they cannot generate rows with {asked}: {', '.join(list(reasons)[:10])}")
    return able


def _sample(source: _Source, rows: int, seed: int) -> Synthetic:
    """Samples the rows of each player: immediately if they are few, and otherwise when they are used."""
    by_title = {one.title: one for one in source.players}
    spaces = {title: one.published() for title, one in by_title.items()}
    values = int(rows) * sum(variable.size for space in spaces.values() for variable in space)
    _require_at_most(_MOST_ROWS, int(rows) * len(spaces), "rows")
    _require_at_most(_MOST_VALUES, values, "values")

    encoders = {
        name: code for one in source.players for name, code in one.encoders.items() if name in spaces[one.title]
    }
    label = next((one.label for one in source.players if one.label is not None), None)
    notes = [*source.notes, *_variable_notes(source.players, encoders)]
    batches: Mapping[str, Batch] = DeferredBatches(spaces, rows, lambda title: by_title[title].chunks(rows, seed))
    if values <= IN_MEMORY:
        batches = dict(batches)
        notes += _clipping_notes(source.columns, batches.values())
    elif any(column.least is not None for column in source.columns):
        sample = [one.generate(_SAMPLED_ROWS, seed) for one in source.players[:_SAMPLED_PLAYERS]]
        notes += _clipping_notes(source.columns, sample)
    return Synthetic(batches, source.columns, source.alphabets, tuple(notes), label, encoders)


def _require_at_most(most: int, count: int, what: str) -> None:
    if count > most:
        raise GenerationError(
            f"{count:,} {what} are requested in all, expected at most {most:,}; ask for fewer rows or one player, "
            "and use other seeds for more"
        )


def _variable_notes(players: Sequence[StoredPlayer], encoders: Mapping[str, str]) -> Iterator[str]:
    """Yields notes on the variables that are encoded, unpublished, or restricted by rules."""
    for name, identity in encoders.items():
        yield f"{name} holds features of the encoder {identity}, not its input"
    if private := dict.fromkeys(v.name for one in players for v in one.space if not v.publish):
        yield f"left out where a player does not publish them: {', '.join(private)}; see the key model.publish"
    yield from rule_notes(one.new_model() for one in players if any(v.rules for v in one.space))


def _clipping_notes(columns: Sequence[Column], drawn: Collection[Batch]) -> Iterator[str]:
    """Yields a note with a remedy for each column whose values were often clipped at 0."""
    for column in columns:
        name = column.variable
        shares = [column.too_low(batch[name]) for batch in drawn if name is not None and name in batch.space]
        if shares and (share := np.mean(shares)) > _MANY_TOO_LOW:
            yield (
                f"{column.name}: {100 * share:.2g} % of its generated values were below 0 and were clipped to 0, "
                f"because a few real values are large; the setting data.options.kinds='{{{column.name}: log}}' "
                "lets players learn its logarithm"
            )
