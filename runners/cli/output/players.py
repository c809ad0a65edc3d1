"""The terminal table of the players of a run."""

from collections.abc import Mapping, Sequence
from typing import Any

from rich.cells import cell_len
from rich.console import Group
from rich.table import Table

from ....agents.metrics.declaration import filled_in
from ....agents.metrics.gains import Gain
from ....agents.metrics.measures import own_metrics
from ...answers.columns import MOST_PLAYERS, player_columns
from ...answers.facts import reference_name
from ...answers.wording import amount_text, number, unit_notes
from ...evaluation.outcome import Outcome
from ...evaluation.player_outcome import PlayerOutcome
from .cells import MOST_LISTED, one_line

_CLASSES_SHOWN = 12
"""The maximum number of classes for which the player table shows class shares."""

_FIRST = (
    "conduct",
    "personal_model",
    "error_ratio",
    "gain",
    "regret_estimate",
    "epsilon",
    "accuracy",
    "auc",
    "r2",
    "rmse",
    "regret",
    "total_variation",
    "held_out",
    "frechet_all",
)
"""The built-in metrics that the table of players shows first, in order of priority.

The user's own metrics precede them, and other columns with a `terminal` heading follow, as far as they fit the width.
"""

_LEFT = 17
"""The width, in characters, that must remain for the metrics if the terminal table of players shows class names.

If class names as column headings would leave less space, the classes are shown by number.
"""

_SHARES = "per cent of each class among the generated rows, measured/predicted"


def player_table(outcome: Outcome, width: int) -> Group:
    """Returns a table with a line per player and as many metrics as fit the width. `players.json` has all metrics."""
    if len(outcome.players) > MOST_LISTED:
        listed = (
            f"all {len(outcome.players):,}" if len(outcome.players) <= MOST_PLAYERS else f"the first {MOST_PLAYERS:,}"
        )
        return Group(f"players.json has the metrics of {listed} players")
    players = list(outcome.players)
    names = [one_line(p.title if p.present else f"{p.title} (absent)") for p in players]
    room = width + 1 - _width({"player": names})  # no blank follows the last column
    shares, share_legend, room = _fitting_shares(players, room)
    figures: dict[str, list[str]] = {}
    meanings = []
    units = []
    reference = reference_name(outcome.prediction.long_run)
    columns = {column.name: column for column in player_columns(players)}
    own = own_metrics(player.figures for player in players)
    for name in dict.fromkeys([*own, *_FIRST, *columns]):
        if (terminal := columns[name].terminal) is None:
            continue
        (head, meaning), values = terminal, [columns[name].read(player) for player in players]
        if all(value is None for value in values):
            continue
        cells = [_gain_cell(player.gain) for player in players] if name == "gain" else list(map(_cell, values))
        if (room := room - _width({head: cells})) < 0:
            break
        figures[head] = cells
        meanings.append(f"{head}: {filled_in(meaning, reference)}")
        units.append(columns[name].unit)
    if not (figures or shares):
        return Group()
    table = Table(box=None, header_style="bold underline", pad_edge=False, padding=(0, 1, 0, 0))
    table.add_column("player", no_wrap=True)
    for head in (*figures, *shares):
        table.add_column(head, justify="right", no_wrap=True)
    for line in zip(names, *figures.values(), *shares.values(), strict=True):
        table.add_row(*line)
    return Group(table, *meanings, *share_legend, *unit_notes(units))


def _width(columns: Mapping[str, Sequence[str]]) -> int:
    """Returns the total width of table columns, including a space after each."""
    return sum(max(map(cell_len, [head, *cells])) + 1 for head, cells in columns.items())


def _fitting_shares(players: Sequence[PlayerOutcome], room: int) -> tuple[dict[str, list[str]], list[str], int]:
    """Builds the class-share columns of the player table, if they fit into a width of `room` characters.

    Returns three values: a mapping from each heading to the cells of its column, the lines of the legend, and the
    remaining width in characters.

    The columns are headed by class names, or by class numbers if the names are too wide. If the columns do not fit with
    either kind of heading, no columns are returned.
    """
    mixture = next((p.mixture for p in players if p.mixture is not None), None)
    if mixture is None or len(mixture) > _CLASSES_SHOWN:
        return {}, [], room
    classes, names = range(len(mixture)), [one_line(name) for name in players[0].class_names]
    shares = [[_share(p, c) for p in players] for c in classes]
    if names and len({*names, "owns", "player"}) == len(names) + 2:
        owned_names = [[names[c] for c in p.own_classes] for p in players]
        owned = ["all" if len(own) == len(names) else ", ".join(own) for own in owned_names]
        named = {"owns": _unless_unlabelled(players, owned), **dict(zip(names, shares, strict=True))}
        if _width(named) <= room - _LEFT:
            return named, [f"under a class: {_SHARES}"], room - _width(named)
    numbered = {
        "owns": _unless_unlabelled(players, [_ranges(p.own_classes) for p in players]),
        **dict(zip(map(str, classes), shares, strict=True)),
    }
    if _width(numbered) > room:
        return {}, [], room
    legend = [f"classes: {', '.join(f'{c} {name}' for c, name in enumerate(names))}"] if names else []
    return numbered, [f"0 to {classes[-1]}: {_SHARES}", *legend], room - _width(numbered)


def _unless_unlabelled(players: Sequence[PlayerOutcome], cells: Sequence[str]) -> list[str]:
    """Replaces the classes of players without labels, which only the driver knows."""
    return ["no labels" if p.own_labels is False else cell for p, cell in zip(players, cells, strict=True)]


def _cell(value: Any) -> str:
    if isinstance(value, dict):  # a regret estimate with its standard error
        return f"{value['gain']:.2g}±{value['error']:.1g}"
    if isinstance(value, int):
        return f"{value:,}"
    if isinstance(value, float):
        return amount_text(value, ".3g")
    return value if isinstance(value, str) else number(value)


def _gain_cell(gain: Gain | None) -> str:
    if gain is None:
        return "–"
    return f"{gain.value:+.3g}" + ("" if gain.error is None else f"±{float(f'{gain.error:.1g}'):g}")


def _share(player: PlayerOutcome, c: int) -> str:
    """Formats the measured and the predicted percentage of class `c` in a player's generated rows."""
    return "/".join("–" if m is None else f"{100 * m[c]:.0f}" for m in (player.mixture, player.predicted_mixture))


def _ranges(classes: list[int]) -> str:
    """Formats ascending class numbers as ranges, for example `[0, 1, 2, 5]` as `0-2,5`."""
    runs: list[list[int]] = []
    for c in classes:
        if runs and c == runs[-1][1] + 1:
            runs[-1][1] = c
        else:
            runs.append([c, c])
    return ",".join(str(a) if a == b else f"{a}-{b}" for a, b in runs)
