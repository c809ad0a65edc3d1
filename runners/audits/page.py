"""The presentation of an audit as text, as a plot and as an HTML page."""

import json
from collections.abc import Sequence

import numpy as np

from ...topology._support.values.mappings import by_key
from ...topology.graph import names_of
from ..answers.pictures import BESIDE, COLOURS, Picture, new_picture, plain_texts, series_style
from ..plain_values import finite
from ..reports.frame import PageTable, render_page, svg_markup
from ..reports.numbers import number_text, with_interval
from ..runs.directory import RunDirectoryError
from ..runs.provenance import versions
from ..storage.atomic import write_whole
from ..storage.directory import FORMAT
from ..storage.paths import RunPath
from ..storage.stored import Stored, directory_of
from .auc import RATES, Strength
from .findings import Audit, Budget, Finding, strengths
from .seriousness import opening_lines

_MOST_REASONS = 3
"""The maximum numbers of tests and of players that one sentence lists."""


def write_audit(directory: Stored, audit: Audit) -> tuple[RunPath, RunPath]:
    """Writes `audit.json` and `audit.html` atomically into the run directory, and returns their paths.

    The files contain only aggregate results, and no private row.

    Raises:
        RunDirectoryError: the files cannot be written.
    """
    where = directory_of(directory, "a Run")
    text = json.dumps({"format": FORMAT, **finite(audit.figures())}, indent=2, allow_nan=False) + "\n"
    files = where / "audit.json", where / "audit.html"
    try:
        for file, content in zip(files, (text, _page(audit)), strict=True):
            write_whole(file, content.encode("utf-8"))
    except OSError as error:
        raise RunDirectoryError(
            f"{where} cannot be written to: {error.strerror or error}; make it writable, or audit a copy"
        ) from None
    return files


def _page(audit: Audit) -> str:
    """Renders the HTML page of an audit, with the verdict, a plot and sortable tables."""
    figure = draw_audit(audit)
    title = (
        "AUC of each membership inference attack on all players together, by distance, with simultaneous 95 % "
        "confidence intervals; 0.5 is random guessing"
    )
    return render_page(
        "audit_page.html",
        picture=None if figure is None else svg_markup(figure, title, "audit"),
        picture_title=title,
        settings=dict(audit.settings),
        about={"versions": versions()},
        notes=[],
        name=f"Audit of {audit.name}",
        outcome=audit.verdict,
        opening=opening_lines(audit),
        lines=audit_lines(audit),
        together=_attack_table(
            audit, audit.together, f"Membership inference attacks by distance; {audit.shadows} shadow games", "players"
        ),
        players=_attack_table(audit, audit.players, "Membership inference attacks on each player's rows", "player"),
        copies=_copy_table(audit.players),
        risks=_risk_table([*audit.together, *audit.players]),
    )


def _attack_table(audit: Audit, findings: Sequence[Finding], caption: str, who: str) -> PageTable:
    """Returns a table of the membership inference results, with one row for each finding and attack.

    The first column names the attacked player, and `who` is the heading of that column.
    """
    caption += "; – means too few held-out rows: a false-positive rate (FPR) of 1 % needs 100, and 0.1 % needs 1,000"
    heads = [who, "distance", "attack", "AUC", "95 % CI", *(["AUC bound from ε"] if audit.budgets else [])]
    heads += [*(f"TPR at {rate:.1%} FPR" for rate in RATES), "members", "non-members", "p"]
    rows = []
    for f in findings:
        attacks = [(name, s, f.bound) for name, s in f.attacks.items() if s is not None]
        attacks += [(f"{name}, canaries ({bits:+.2f} bits)", s, None) for name, (s, bits) in f.canaries.items()]
        for name, s, bound in attacks:
            low, high = s.auc_interval
            area = [f"{s.auc:.3f}", f"{low:.3f}–{high:.3f}", *([number_text(bound, ".3f")] if audit.budgets else [])]
            rates = [with_interval(s.rates[rate], s.rate_intervals[rate]) for rate in RATES]
            rows.append([_victim(f), f.distance, name, *area, *rates, s.members, s.others, f"{s.p:.2g}"])
    return PageTable.first(caption, heads, rows)


def _copy_table(findings: Sequence[Finding]) -> PageTable:
    """Returns the report table of how many private rows were published unchanged or nearly unchanged.

    The table has one row for each finding; see `reconstruction`.
    """
    caption = (
        "Copied: the share of rows that were published unchanged. Close: the share that are nearer to a published "
        "row than to any other real row. Near: the median distance to the nearest published row. Each is given for "
        "the player's private training rows and for its held-out rows"
    )
    heads = [f"{what}, {side}" for what in ("copied", "close", "near") for side in ("private", "held out")]
    sides, rows = ("members", "others"), []
    for f in findings:
        if f.reconstruction is not None:
            shares = [with_interval(**f.reconstruction[key][side]) for key in ("copied", "close") for side in sides]
            medians = [f"{f.reconstruction['distance'][side]:.3g}" for side in sides]
            rows.append([_victim(f), f.distance, *shares, *medians])
    return PageTable.first(caption, ["player", "distance", *heads], rows)


def _risk_table(findings: Sequence[Finding]) -> PageTable:
    """Returns the report table of the singling-out, linkability and attribute inference risks; see `TableRisk`.

    The table has one row for each finding and attack.
    """
    caption = (
        "Risk: the success rate on private rows minus that on held-out rows, as a share of the largest possible "
        "difference. Naive: the success rate of a baseline that does not use whole published rows"
    )
    heads = ["player", "distance", "attack", "risk (95 %)", "private rows", "held out", "naive", "guesses", "p"]
    rows = []
    for f in findings:
        for name, r in f.tables.items():
            if r is not None:
                shares = [f"{share:.1%}" for share in (r.main, r.control, r.baseline)]
                risk = with_interval(r.risk, r.interval)
                rows.append([_victim(f), f.distance, name, risk, *shares, r.guesses, f"{r.p:.2g}"])
    return PageTable.first(caption, heads, rows)


def _victim(finding: Finding) -> str:
    return "all" if finding.player is None else str(finding.player)


@plain_texts
def draw_audit(audit: Audit) -> Picture | None:
    """Plots each attack's AUC on all players with its 95 % interval. Returns None if no attack had enough rows.

    The dashed line marks random guessing. If all players have a privacy budget, the budgets imply an upper bound on the
    AUC. Thick lines mark that bound.
    """
    shown = by_key((name, (one.distance, s)) for one in audit.together for name, s in strengths(one).items())
    if not shown:
        return None
    figure, (panel,) = new_picture(7.2, max(3.6, 0.25 * len(shown)))
    panel.axhline(0.5, color="black", linestyle="--", linewidth=1, label="random guessing")
    for k, (name, points) in enumerate(shown.items()):
        distances, areas, low, high = np.transpose([(distance, s.auc, *s.auc_interval) for distance, s in points])
        x = distances + 0.6 * ((k + 0.5) / len(shown) - 0.5)  # The attacks stand side by side.
        bars = np.maximum(0.0, [areas - low, high - areas])
        panel.errorbar(x, areas, yerr=bars, linestyle="none", capsize=3, label=name, **series_style(k))
    if bounds := [(f.bound, f.distance - 0.45, f.distance + 0.45) for f in audit.together if f.bound is not None]:
        panel.hlines(*zip(*bounds, strict=True), color=COLOURS[6], linewidth=3, label="AUC bound from ε")
    panel.set(xlabel="distance of the attacker (edges)", ylabel="membership inference AUC")
    panel.set_xticks([f.distance for f in audit.together])
    panel.legend(**BESIDE)
    return figure


# --- the verdict in words ---------------------------------------------------------------------------------------------


def audit_lines(audit: Audit) -> list[str]:
    """Returns the verdict as lines of text: the untested players, then the result at each distance, then notes."""
    lines = _untested_lines(audit)
    for finding in audit.together:
        attacks = {name: s for name, s in finding.attacks.items() if s is not None}
        where = f"distance {finding.distance}"
        p = f"p = {audit.p[finding.distance]:.2g}, corrected for multiple tests"
        is_leak = audit.leaks[finding.distance]
        if attacks:
            name, best = max(attacks.items(), key=lambda item: item[1].auc_interval[0])
            measured = f"strongest membership inference attack: {name}, {_strength_text(best, finding.bound)}"
            power = f"an AUC below {best.visible:.3f} would likely have been missed"
            verdict = f"LEAK ({p}); {measured}" if is_leak else f"no leak found ({p}); {measured}; {power}"
        else:  # Canaries need no held-out rows.
            verdict = f"LEAK ({p})" if is_leak else "not tested, too few rows"
        lines.append(f"{where}: {verdict}")
        if reasons := audit.reasons.get(finding.distance, ()):
            more = f" and {len(reasons) - _MOST_REASONS} more tests" if len(reasons) > _MOST_REASONS else ""
            lines.append(f"{where}: found by {'; '.join(reasons[:_MOST_REASONS])}{more}")
        for attack, (strength, bits) in finding.canaries.items():
            lines.append(f"{where}: canaries, {attack}: {_strength_text(strength)}, exposure {bits:+.2f} bits")
    lines += [*map(_budget_line, audit.budgets), *_copy_lines(audit)]
    risks = [(r, f, name) for f in audit.players for name, r in f.tables.items() if r is not None]
    if risks:
        risk, finding, name = max(risks, key=lambda item: item[0].interval[0])
        lines.append(
            f"greatest risk among the attacks on tables: {name}, for player {finding.player} at distance "
            f"{finding.distance}: {with_interval(risk.risk, risk.interval)} relative to held-out rows, p = "
            f"{risk.p:.2g} before correction"
        )
    return [*lines, *audit.notes]


def _untested_lines(audit: Audit) -> list[str]:
    """Lists the players that an audit did not fully test, as lines of text.

    A headline is followed by one line for each reason. The list is empty if all players were tested.
    """
    players = by_key((reason, str(player)) for player, reason in audit.untested.items())
    lines = [f"{names_of(names)}: {reason}" for reason, names in players.items()]
    if audit.leak is None:
        return ["NOT TESTED: no attack could be evaluated, so this audit does not show whether rows leak", *lines]
    if not lines:
        return []
    total = len({*audit.untested, *(finding.player for finding in audit.players)})
    return [f"PARTLY TESTED: {len(audit.untested)} of {total} players were not tested, or not on all rows", *lines]


def _strength_text(s: Strength, bound: float | None = None) -> str:
    """Formats the AUC, its bound if there is one, and the true-positive rates that could be estimated."""
    text = f"AUC {with_interval(s.auc, s.auc_interval, '.3f')}"
    if bound is not None:
        text += f", bounded by ε at {bound:.3f}"
    for rate in RATES:
        if s.rates[rate] is not None:
            text += f", TPR {with_interval(s.rates[rate], s.rate_intervals[rate])} at {rate:.1%} FPR"
    return text


def _budget_line(budget: Budget) -> str:
    """Returns a line that states a privacy budget and the bound that it implies for the attacks."""
    who = names_of([str(player) for player in budget.players])
    if budget.auc is None:
        bound = "no bound on the AUC is computed for groups of rows, for DP-SGD, or for a model's own mechanism"
    else:
        bound = f"on average, no attack on their rows has an AUC above {budget.auc:.3f}, at any distance"
    return f"budget of {who}: ε = {budget.epsilon:g}, δ = {budget.delta:g}; {bound}"


def _copy_lines(audit: Audit) -> list[str]:
    """Returns a line about the player that has the largest share of copied rows.

    Only players with significant copying are considered.

    Copying is significant if the confidence interval for training rows lies above the confidence interval for held-out
    rows.
    """
    copies = [(f.player, (f.reconstruction or {})["copied"]) for f in audit.players if f.distance == 1]
    leaks = [(who, both) for who, both in copies if both["members"]["interval"][0] > both["others"]["interval"][1]]
    if not leaks:
        return []
    who, both = max(leaks, key=lambda item: item[1]["members"]["share"])
    return [
        f"player {who} has the largest share of rows published unchanged: {with_interval(**both['members'])} of its "
        f"private rows, against {with_interval(**both['others'])} of its held-out rows"
    ]
