"""Summarises and words which game was played: what the generators learned from, and what happened to the rows."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from ...agents.releases.choice import modality_of
from ...agents.releases.labelling import LABELLED
from ...agents.sending.counts import NOT_PASSED_ON, PASSED_ON, SILENCED, WITHHELD
from ...games import PlayerSpec
from ...games.variables.variable import holds_integers
from ...topology._support.phrases import counted
from ...topology.graph import names_of
from ..evaluation.player_outcome import PlayerOutcome
from ..scoring.run_results import RunResults
from .omissions import named_omissions

_RELEASES: Final = {
    "protected": "protected stand-ins",
    "budget": "stand-ins under a privacy budget",
    "budget-in-model": "the real rows under a privacy budget",
    "real": "the real rows",
    "public": "the real rows, declared public",
    "none": "received rows alone",
}

_SENDERS: Final = {
    "pass-on": "passed on rows of the training mixtures",
    "generate": "were generated",
    "commons": "held real rows of a shared pool",
    "attack": "came from an attack",
}

_TREATMENTS: Final = {
    "replaced": "real rows replaced by generated ones",
    "balanced": "balanced by class",
    "shifted": "shifted to the class means",
    "mended": "made to keep the declared rules",
    "send": "processed by gossip.send",
    "compact-32": "rounded to 32 bits",
    "compact-16": "rounded to 16 bits",
    "compact-8": "rounded to 8 bits",
    "verified": "checked by verifiers",
    "receive": "processed by gossip.receive",
}
"""What else can happen to the rows of a message, in the order in which it does."""


def stages_section(run: RunResults) -> dict[str, Any] | None:
    """Returns the section `stages` of a summary, or None for a baseline, and if all players are exponential families.

    `releases`, `senders` and `treatments` count players. The numbers of moves include the first training, and describe
    only the players that were set to pass rows on. `labelled` and `left_out` name players, and exist only if there are
    any.
    """
    game = None if run.examiner is None else run.examiner.game
    if game is None or game.exchange is not None or all(spec.model is None for spec in game.specs.values()):
        return None
    players = [(game.specs[one.player], one.counts) for one in run.players]
    sending = players if run.last.messages or run.last.undelivered else []
    totals: Counter[str] = Counter()
    for _, counts in players:
        totals.update(counts)
    releases = [_release(game.specs[one.player], one) for one in run.players if not game.specs[one.player].commons]
    section: dict[str, Any] = {
        "releases": dict(Counter(releases)),
        "senders": dict(Counter(_sender(spec, counts) for spec, counts in sending)),
        "moves_passed_on": totals[PASSED_ON],
        "moves_generated_instead": totals[NOT_PASSED_ON],
        "copies_withheld": totals[WITHHELD],
        "messages_silenced": totals[SILENCED],
        "treatments": dict(Counter(name for spec, counts in sending for name in _treatments(spec, counts))),
    }
    if labelled := [one.title for one in run.players if one.counts.get(LABELLED)]:
        section["labelled"] = labelled
    if left_out := named_omissions(game, run.players):
        section["left_out"] = left_out
    return section


def stages_text(section: Mapping[str, Any] | None, players: int) -> str:
    """Returns the line `game` of an answer, which is empty for a run without the section."""
    if section is None:
        return ""
    releases = _phrases(_RELEASES, section["releases"], sum(section["releases"].values()))
    clauses = [
        f"the generators learned from {' or '.join(releases)}",
        _labelling_clause(section.get("labelled", ())),
        _messages_clause(section, players),
        _copies_clause(section["copies_withheld"], section["messages_silenced"]),
        ", ".join(_phrases(_TREATMENTS, section["treatments"], players)),
    ]
    return "; ".join(filter(None, clauses))


def _release(spec: PlayerSpec, player: PlayerOutcome) -> str:
    if not spec.rows or (player._omissions is not None and player._omissions.everything):
        return "none"
    if spec.release_kind == "budget" and not spec.is_measured:
        return "budget-in-model"
    return spec.release_kind


def _sender(spec: PlayerSpec, counts: Mapping[str, int]) -> str:
    if spec.commons:
        return "commons"
    if spec.conduct is not None:
        return "attack"
    return "pass-on" if counts.get(PASSED_ON) else "generate"


def _treatments(spec: PlayerSpec, counts: Mapping[str, int]) -> Iterator[str]:
    if spec.balanced:
        yield "balanced"
    if counts.get(PASSED_ON):
        if spec.rows and spec.release_kind in ("real", "public"):
            yield "replaced"
        has_real_values = any(one.kind == "real" and not holds_integers(one) for one in spec.variables)
        if spec.is_measured and modality_of(spec) == "arrays" and has_real_values:
            yield "shifted"
        if any(variable.rules for variable in spec.variables):
            yield "mended"
    if spec.gossip.send is not None and spec.conduct is None:
        yield "send"
    if spec.rounded:
        yield spec.gossip.encoding
    if spec.verifier is not None:
        yield "verified"
    if spec.gossip.receive is not None:
        yield "receive"


def _labelling_clause(labelled: Sequence[str]) -> str:
    return f"{names_of(labelled)} inferred labels from received rows before the release" if labelled else ""


def _messages_clause(section: Mapping[str, Any], players: int) -> str:
    if not section["senders"]:
        return "no messages were sent"
    clause = f"messages {' or '.join(_phrases(_SENDERS, section['senders'], players))}"
    passed_on = section["moves_passed_on"]
    generated = section["moves_generated_instead"]
    if not generated:
        return clause
    if not passed_on:
        return f"{clause}, because no training mixture could be passed on"
    if len(section["senders"]) == 1:
        return f"{clause} (generated in {generated:,} of {passed_on + generated:,} moves)"
    return f"{clause}, with {generated:,} of {passed_on + generated:,} moves unable to pass rows on"


def _copies_clause(copies: int, silenced: int) -> str:
    if not copies:
        return ""
    clause = "1 copy of a private row withheld" if copies == 1 else f"{copies:,} copies of private rows withheld"
    return f"{clause}, which left {counted(silenced, 'message')} empty and unsent" if silenced else clause


def _phrases(phrases: Mapping[str, str], counts: Mapping[str, int], players: int) -> list[str]:
    """Returns the phrase of each kind that occurs, with its number of players unless these are all."""
    return [
        phrase if counts[kind] == players else f"{phrase} ({counted(counts[kind], 'player')})"
        for kind, phrase in phrases.items()
        if kind in counts
    ]
