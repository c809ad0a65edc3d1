"""The quick membership inference attack on the first messages, which follows every run on the user's data."""

from collections.abc import Hashable, Mapping, Sequence
from typing import Any

import numpy as np

from ...agents.models.protocol import limited_threads
from ...games import Batch, FleetGame, Game, Space
from ...games.metadata.texts import decode_texts
from ..engines.published import read_published
from ..experiments.conditions import first_message_obstacle
from ..experiments.experiment import Experiment
from ..scoring.variety import PrivateTexts, text_arrays
from ..storage.paths import RunPath
from .auc import FEWEST_ROWS, AucTest, RowScores, auc_test, strongest_attack
from .findings import LEVEL
from .gaps import MaskedRows
from .groups import few_of_each_group, numbered
from .membership.attacks import attack_player
from .membership.combination import with_combination
from .row_encoder import MOST_ROWS, encoded_width, thinned_rows
from .seriousness import found_text, seriousness
from .victims import Victim, batches_by_sender, label_in, row_count, victims_of

_MOST_VALUES = 8_000_000
"""The number of encoded values, of real and sent rows together, after which no further player is attacked."""

_MOST_PLAYERS = 20
_MOST_REAL_ROWS = 2_000
"""The limits on the attacked players, and on each one's real rows."""


_CLEAR_EXCESS = 0.05
"""The difference between the shares of messages and of held-out texts from which copying is called a leak."""


def quick_leak(experiment: Experiment, game: Game | FleetGame, folder: RunPath) -> dict[str, Any] | None:
    """Attacks the first stored message of the players without a privacy budget, within seconds.

    The work is limited by the size of the data and not by the clock, so the result is reproducible. Players with the
    fewest rows come first, because they leak most. The AUC of a sample of the players therefore tends to be above that
    of all. A leak counts as found if an attack is significant at 5 % after Bonferroni's correction.

    Returns:
        The entry `leak` of the run's summary, or None if all players with rows have a budget. It holds the name of
        the strongest `attack`, the `auc` and the share `found` at 1 % false alarms from `strongest_attack`, the number
        of attacked `players`, and a `sentence` for the user.
    """
    if not isinstance(game, Game):
        return unmeasured("the runner fleet keeps no messages")
    exposed = {player for player, spec in game.specs.items() if spec.rows and spec.private is None and not spec.commons}
    if not exposed:
        return None
    if experiment.data.where != "driver":
        return unmeasured("data.where=players keeps the rows apart")
    if obstacle := first_message_obstacle(experiment):
        return unmeasured(obstacle)
    kept = [one for one in read_published(folder, game) if len(one.batch)]
    # The messages are sorted by sequence number.
    messages = {one.sender: one for one in reversed(kept) if one.sender in exposed}
    if not messages:
        return unmeasured("no message of a player without a budget was delivered")

    victims = [one for one in victims_of(experiment, game, []) if one.player in messages and one.spec.conduct is None]
    sent = batches_by_sender(kept)
    copying = copying_sentence(victims, sent)
    with limited_threads(1):
        scores = _attack_players(victims, sent)
    estimates = strongest_attack(list(scores.values()))
    what = "groups" if any(one.spec.groups for one in victims) else "rows"
    if estimates is None:
        needed = f"the test needs {FEWEST_ROWS} training {what} and {FEWEST_ROWS} held-out {what} (data.holdout)"
        return _result(copying + unmeasured(needed)["sentence"], 0)

    auc, found = estimates
    tests = _tests(list(scores.values()))
    attack = max(tests, key=lambda name: tests[name].auc)
    # With `audit.batches`, newer messages may have replaced the first ones.
    which = "earliest stored" if any(messages[player].sequence for player in scores) else "first"
    whose = f" of {len(scores):,} of {len(exposed):,} players" if len(scores) < len(exposed) else ""
    figures = f"AUC {auc:.2f}, where 0.5 is chance{found_text(found)}"
    verdict = f"no significant leak ({figures}), but only a privacy budget (epsilon) gives a guarantee"
    if tests[attack].p * len(tests) < LEVEL:  # Bonferroni's correction
        verdict = (
            f"a {seriousness(auc)} leak of private rows ({figures}). Other attacks may find more; set epsilon to "
            "bound it"
        )
    sentence = f"{copying}A quick membership inference attack on the {which} messages{whose} found {verdict}."
    return _result(sentence, len(scores), attack, auc, found)


def unmeasured(reason: str) -> dict[str, Any]:
    """Returns the result of `quick_leak` for a run that could not be attacked."""
    return _result(f"The leak of private rows was not measured, because {reason}; set epsilon to bound it.", 0)


def _result(
    sentence: str, players: int, attack: str | None = None, auc: float | None = None, found: float | None = None
) -> dict[str, Any]:
    return {"auc": auc, "found": found, "attack": attack, "players": players, "sentence": sentence}


def _attack_players(
    victims: Sequence[Victim], messages: Mapping[Hashable, Sequence[Batch]]
) -> dict[Hashable, dict[str, RowScores]]:
    """Returns the scores by player and attack, for as many players as the limits allow."""
    scores: dict[Hashable, dict[str, RowScores]] = {}
    values = 0
    for victim in sorted(victims, key=lambda one: one.spec.rows):
        sent = messages[victim.player][0]
        space = victim.space.intersection(sent.space)
        if space is None or row_count(victim.members) < 2:
            continue
        most = int(np.clip(_MOST_VALUES // (2 * _width(space)), 8 * FEWEST_ROWS, MOST_ROWS))
        sent = thinned_rows(sent, most).restrict(space)
        sides = _samples(victim, space, min(most, _MOST_REAL_ROWS))
        scores[victim.player] = attack_player(*sides, sent, label_in(space, victim.spec), np.random.default_rng(0))
        values += (len(sent) + sum(map(len, sides))) * _width(space)
        if values >= _MOST_VALUES or len(scores) == _MOST_PLAYERS:
            break
    return dict(zip(scores, with_combination(list(scores.values())), strict=True))


def _tests(players: Sequence[Mapping[str, RowScores]]) -> dict[str, AucTest]:
    """Returns the test of each attack on all these players, if they have enough rows."""
    tests = {name: auc_test([scores[name] for scores in players]) for name in players[0]}
    return {name: test for name, test in tests.items() if test is not None}


def _width(space: Space) -> int:
    """Returns the number of values in an encoded row."""
    return sum(map(encoded_width, space))


def _samples(victim: Victim, space: Space, most: int) -> tuple[MaskedRows, MaskedRows]:
    """Returns at most `most` random rows, of which at least a fifth are held out if there are so many."""
    rng = np.random.default_rng(0)
    members, others = victim.sides(space)
    if (rows := len(members) + len(others)) > most:  # The groups of both sides must shrink alike.
        each = max(1, most // numbered(victim.groups, rows)[1])
        members, others = (few_of_each_group(side, each, rng) for side in (members, others))
    others = others.select(rng.permutation(len(others))[: max(most // 5, most - len(members))])
    return members.select(rng.permutation(len(members))[: most - len(others)]), others


def copying_sentence(victims: Sequence[Victim], messages: Mapping[Hashable, Sequence[Batch]]) -> str:
    """Compares each victim's first message, and its held-out texts, with all their training texts.

    The result is empty if there are no texts, or none has six words.
    """
    private = PrivateTexts(text_arrays([rows for victim in victims for rows in victim.members]))
    sent = [messages[victim.player][0] for victim in victims]
    held_out = [rows for victim in victims for rows in victim.others]
    copied, usual = (
        private.copied([text for rows in text_arrays(side) for text in decode_texts(rows)]) for side in (sent, held_out)
    )
    if copied is None or usual is None:
        return ""
    return (
        f"Of the six-word passages in the first messages, {100 * copied:.1f} % occur in the private texts, against "
        f"{100 * usual:.1f} % of those in held-out texts. Shorter passages, such as names, are copied more often. "
    ) + _verdict(copied, usual)


def _verdict(copied: float, usual: float) -> str:
    """Interprets the shares of the passages in messages and in held-out texts that occur in the private texts."""
    if usual > 0.5:
        return (
            "The comparison shows little, because the held-out texts nearly duplicate the private ones; the messages "
            "may contain whole private texts. "
        )
    if copied - usual < _CLEAR_EXCESS:
        return ""
    # The argument is the AUC with which a match distinguishes generated passages from held-out ones.
    return f"This copying is a {seriousness((1 + copied - usual) / 2)} leak of private texts. "
