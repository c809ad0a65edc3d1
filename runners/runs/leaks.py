"""What a run keeps and reports about the leak of its messages."""

from collections.abc import Callable, Container, Hashable

from ...games import Game
from ...games.checks.privacy_caveats import FAITHFUL
from ...games.exchange.settings import merges_parameters
from ...games.game import title_of, titles_of
from ...games.specs.rows import exchangeable_rows
from ...games.variables.variable import is_text
from ...topology.graph import names_of
from ..engines.published import PublishedBatches
from ..evaluation.outcome import Outcome
from ..experiments.conditions import first_message_obstacle
from ..experiments.experiment import Experiment
from .provenance import Request
from .run import Run

_MOST_BYTES = 4_000_000_000
"""The size of the rows in memory at which the archive takes no further sender."""


def first_messages(game: Game, warn: Callable[[str], None]) -> PublishedBatches:
    """Returns an empty archive that keeps the earliest delivered message of each sender.

    If these messages are too large together, it keeps those of the senders that leak most: without a budget, and with
    the fewest rows. It then calls `warn` with a sentence for the user.
    """
    sizes = {player: spec.samples * spec.variables.row_bytes for player, spec in game.specs.items()}
    total = sum(sizes.values())
    if total <= _MOST_BYTES:
        return PublishedBatches.of(game, 1, keep_first=True)

    testable = [player for player in game.players if _can_be_attacked(game, player)]
    testable.sort(key=lambda player: (game.specs[player].private is not None, game.specs[player].rows))
    senders = set()
    room = _MOST_BYTES
    for player in testable:
        if room > 0:
            senders.add(player)
            room -= sizes[player]
    warn(
        f"the first messages take {total / 1e9:,.1f} GB, so the run keeps those of only {len(senders):,} of "
        f"{len(sizes):,} players for an audit; to keep all, set audit.batches=1 and audit.stride=1000000"
    )
    return PublishedBatches.of(game, 1, keep_first=True, senders=senders)


def _can_be_attacked(game: Game, player: Hashable) -> bool:
    spec = game.specs[player]
    has_rows = all(sum(map(len, side)) >= 2 for side in exchangeable_rows(spec))
    return has_rows and game._has_receiver(player) and spec.conduct is None


def measures_leak(requests: Container[Request], experiment: Experiment) -> bool:
    """Returns whether a run keeps its first messages, and attacks those of players without a privacy budget."""
    return Request.LEAK in requests and first_message_obstacle(experiment) is None


FEWEST_ROWS_PER_VALUE = 2
"""With fewer private rows than this for each value of a row, their covariance tends to identify them."""


def leak_notes(experiment: Experiment, game: Game) -> list[str]:
    """Returns a list with one line if senders without any protection have few private rows for the size of a row."""
    data = experiment.data
    has_private_rows = data.source != "synthetic" and not (data.pool or data.distil)
    if not has_private_rows or merges_parameters(game.exchange):
        return []
    exposed = [player for player in game.players if _is_exposed(game, player)]
    if not exposed:
        return []
    smallest = min(exposed, key=lambda player: game.specs[player].rows)
    spec = game.specs[smallest]
    size = f"{spec.rows:,} training rows of {_sent_values(game, smallest):,} values"
    if held_out := sum(map(len, spec.holdout_parts)):
        size += f", and holds out {held_out:,} more"
    remedy = "set epsilon to bound it"
    if spec.model is not None:  # An exponential family has no protected release.
        remedy = "set model.release=protected to reduce it, or epsilon to bound it"
    return [
        f"a large leak is likely for {len(exposed):,} of {len(game.players):,} players (player "
        f"{title_of(game.graph, smallest)} has only {size}); measure it with audit.batches=20 and `nashgossip audit`, "
        f"or {remedy}"
    ]


def _is_exposed(game: Game, player: Hashable) -> bool:
    spec = game.specs[player]
    if spec.commons or spec.release_kind in ("protected", "budget"):
        return False
    has_few_rows = 0 < spec.rows < FEWEST_ROWS_PER_VALUE * _sent_values(game, player)
    return has_few_rows and game._has_receiver(player)


def _sent_values(game: Game, player: Hashable) -> int:
    """Counts the values of a sent row. Texts are left out, because their length says nothing about their leak."""
    sent = [variable for variable in game.space(player) if variable.publish and variable.gap_of is None]
    return sum(variable.size for variable in sent if not is_text(variable))


def caveats_on_rows(run: Run | Outcome) -> list[str]:
    """Returns what the owner must know before sharing rows from the generators of a run."""
    summary = run.summary() if isinstance(run, Outcome) else run.summary
    if summary is None:
        assert isinstance(run, Run)
        unknown = "the run has not yet listed what ε does not cover; resume it before you share these rows"
        return [unknown] if run.experiment.privacy.has_budget else []

    privacy = run._privacy(summary) if isinstance(run, Run) else summary["privacy"]
    caveats: list[str] = []
    if privacy["epsilon_max"] is not None:
        caveats += privacy.get("not_covered_in_rows", ())
    if privacy.get("budgets") and privacy["budgets"] < summary["players"]:
        caveats.append(f"ε covers the private rows of only {privacy['budgets']} of {summary['players']} players.")
    if privacy.get("faithful"):
        caveats.append(FAITHFUL)
    if (stages := summary.get("stages")) and stages["copies_withheld"]:
        remedy = "model.release=protected or epsilon" if "real" in stages["releases"] else "epsilon"
        caveats.append(
            "The run withheld copies of private rows from its messages, but the stored generators can still produce "
            f"them; check these rows before you share them, or set {remedy}."
        )
    if leak := summary.get("leak"):
        caveats.append(leak["sentence"])
    if copied := (summary.get("copied_rows") or {}).get("flagged"):
        titles = titles_of(run.graph)
        owners = names_of([titles.get(one["player"], one["player"]) for one in copied])
        caveats.append(f"The run generated copies of the private rows of {owners}; do not share its generated rows.")
    if isinstance(run, Run):
        signatures = (run.diagnosis or {}).get("signatures", ())
        caveats += [f"{one['sentence']}." for one in signatures if one["name"] == "private rows in messages"]
    return caveats
