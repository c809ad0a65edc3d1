"""The opening of an audit: how serious the leak is, and what to do about it."""

from ...topology._support.notes import has_kind
from .auc import RATES, Strength
from .findings import Audit, Finding

_SERIOUS = 0.8
_MODERATE = 0.6
"""The AUCs from which a leak is called serious or moderate. docs/guides/audits.md states these conventions."""


def opening_lines(audit: Audit) -> tuple[str, str]:
    """Returns a line on how serious the leak is, and a line on what to do."""
    if audit.leak is None:
        return (
            "The leak is unknown, because no attack could be evaluated.",
            "What to do: remove the causes that are listed below, or bound the leak with nashgossip run --epsilon.",
        )
    finding = _leak_text(audit) if audit.leak else _no_leak_text(audit)
    if audit.untested:
        finding += " Some players or rows were not tested."
    return finding, f"What to do: {_advice(audit)}"


def seriousness(auc: float) -> str:
    """Returns the adjective for a significant leak with this AUC.

    >>> seriousness(0.55), seriousness(0.7), seriousness(0.99)
    ('small', 'moderate', 'serious')
    """
    if auc >= _SERIOUS:
        return "serious"
    return "moderate" if auc >= _MODERATE else "small"


def found_text(found: float | None) -> str:
    """Returns the clause on the share of members found, which follows an AUC. It is empty if the share is unknown.

    >>> found_text(0.25)
    '; 25 % of members found at 1 % false alarms'
    """
    return "" if found is None else f"; {100 * found:.0f} % of members found at {100 * RATES[0]:.0f} % false alarms"


def _leak_text(audit: Audit) -> str:
    reasons = [reason for names in audit.reasons.values() for reason in names]
    overall = _strongest(audit.together)
    if overall is None or not any(has_kind(reason, "membership inference") for reason in reasons):
        return f"Leak of unknown size: it was found by {reasons[0]}, but not by membership inference on training rows."
    level = seriousness(overall[1].auc)
    unit = "group" if any(one.groups for finding in audit.players for one in finding.scores.values()) else "row"
    lower_limit = overall[1].auc_interval[0]
    text = (
        f"an attacker can rank a training {unit} above a held-out {unit} in at least {100 * lower_limit:.0f} % of "
        f"all pairs (AUC {overall[1].auc:.2f}, where 0.5 is chance{found_text(overall[1].rates[RATES[0]])}). "
        f"{_strict_text(audit)}"
    )
    if (worst := _strongest(audit.players)) is not None:
        finding, result = worst
        # The largest of many noisy estimates is too high, so a single player counts only with its lower limit.
        least = result.auc_interval[0]
        if least > overall[1].auc and seriousness(least) != level:
            opening = f"{seriousness(least).capitalize()} leak of player {finding.player} (AUC {result.auc:.2f})."
            return f"{opening} Over all players, {text}"
    return f"{level.capitalize()} leak: {text}"


def _no_leak_text(audit: Audit) -> str:
    overall = _strongest(audit.together)
    assert overall is not None  # Otherwise `audit.leak` is None.
    best = overall[1]
    return (
        f"No leak found: the strongest attack is not significantly better than chance (AUC {best.auc:.2f}, where 0.5 "
        f"is chance{found_text(best.rates[RATES[0]])}), but an AUC below {best.visible:.2f} would likely have been "
        f"missed. {_strict_text(audit)}"
    )


def _strict_text(audit: Audit) -> str:
    """Returns the sentence on the share of members that are found at the lowest rate of false alarms."""
    rate = RATES[-1]
    alarms = f"{100 * rate:g} % false alarms"
    results = [one for finding in audit.together for one in finding.attacks.values() if one is not None]
    shares = [
        (interval, share)
        for one in results
        if (interval := one.rate_intervals[rate]) is not None and (share := one.rates[rate]) is not None
    ]
    if not shares:
        others = max(one.others for one in results)
        return (
            f"The share found at {alarms} is unknown: it needs {1 / rate:,.0f} non-members, and there are {others:,}."
        )
    interval, share = max(shares, key=lambda result: (result[0][0], result[1]))
    low, high = (100 * limit for limit in interval)
    return f"At {alarms}, the best attack finds {100 * share:.1f} % of members (95 % CI {low:.1f} to {high:.1f} %)."


def _strongest(findings: tuple[Finding, ...]) -> tuple[Finding, Strength] | None:
    """Returns the membership inference result whose confidence interval has the highest lower limit."""
    results = [(finding, one) for finding in findings for one in finding.attacks.values() if one is not None]
    return max(results, key=lambda result: result[1].auc_interval[0], default=None)


def _advice(audit: Audit) -> str:
    protected = {player for budget in audit.budgets for player in budget.players}
    if not all(finding.player in protected for finding in audit.players):
        remedy = "give every player a privacy budget, as with nashgossip run --epsilon 4."
        if audit.leak:
            return f"protect the messages like the private rows, or {remedy}"
        return f"stronger attacks may succeed, so for a guarantee {remedy}"
    epsilon = max(budget.epsilon for budget in audit.budgets)
    if audit.leak:
        return f"a budget of ε = {epsilon:g} limits the leak, but allows some; for less, lower --epsilon."
    return f"keep the budget of ε = {epsilon:g}, which also limits stronger attacks, and read any caveats below."
