"""The texts on the cost of a run, its privacy caveats and its convergence.

Most functions take `figures`: the metrics of a summary under their dotted names, such as `predicted.rate`. A run
may lack some of them.
"""

from collections.abc import Hashable, Mapping, Sequence
from typing import Any

from rich.filesize import decimal

from ...topology._support.phrases import Detail
from ...topology._support.values.mappings import by_key
from ...topology.graph import first_names, names_of
from ..engines.clocks import Clock
from .wording import shrinkage

Figures = Mapping[str, Any]


_NAMED = 10

_FAR_BELOW = 2 / 3
"""The report adds an explanation if the measured privacy cost is below this fraction of the predicted cost.

The explanation is that theory ignores the projection of noisy statistics onto the valid mean parameters.
"""

_BEFORE = " before the noisy releases are projected onto the set of valid mean parameters"


def cost_text(figures: Figures, clock: Clock) -> str:
    """Describes the moves, the traffic and the duration of a finished run."""
    text = f"{figures['moves']:,} moves of all players and {traffic_text(figures)} in {figures['seconds']:.1f} s"
    if figures["simulated_time"] is not None:
        text += f"; simulated: {clock.duration(figures['simulated_time'])}"
    if figures["time_per_round"] is not None:
        text += f", {clock.duration(figures['time_per_round'])} per round"
    return Detail(text) if figures["simulated_time"] is None else text  # The simulated time is a result.


def traffic_text(figures: Figures) -> str:
    """Describes the messages. The number `undelivered` comes from the last record."""
    more = f"; {figures['undelivered']:,} more did not arrive" if figures["undelivered"] else ""
    return f"{figures['messages']:,} messages ({decimal(figures['bytes'])}{more})"


def seeks_equilibrium(exchange: object) -> bool:
    """Returns whether `play.exchange` or `Game.exchange` is the game itself. A baseline ignores its equilibrium."""
    return exchange in (None, "data")


def convergence_texts(figures: Figures, clock: Clock, exchange: object) -> dict[str, str]:
    """Returns a text for each measure of convergence that was measured or predicted, by title."""
    if not seeks_equilibrium(exchange):
        consensus = _consensus(figures, clock)
        return {"consensus": consensus} if consensus else {}
    texts = {
        "distance": _distance(figures),
        "pooled data": pooled_text(figures),
        "sources": _sources(figures),
        "speed": _speed(figures, clock),
        "regret": _regret(figures),
        "class shares": _class_shares(figures),
    }
    return {title: text for title, text in texts.items() if text}


def _distance(figures: Figures) -> str:
    measured = figures.get("equilibrium_error.rms")
    floor = figures.get("predicted.noise_floor_rms")
    if measured is None and floor is None:
        return ""
    method = figures.get("predicted.long_run")
    if measured is not None and figures.get("mmd.first") is not None:
        return _mmd(figures, measured, floor)
    text = "not measured" if measured is None else f"{measured:.3g} from the {reference_name(method)}"
    if floor is None:
        return f"{text}, not predicted"
    if floor == 0:
        return f"{text}, predicted 0 in the long run"
    return f"{text}, predicted noise floor {floor:.3g}" + (f" by {method}" if method else "")


def _mmd(figures: Figures, measured: float, floor: float | None) -> str:
    text = f"(MMD) {figures['mmd.first']:.2g} at first, {measured:.2g} in the last quarter"
    if floor is not None:
        text += f", predicted {figures['mmd.predicted']:.2g}; noise floor {floor:.2g}"
    if excess := figures["mmd.model_error"]:
        text += f"; estimated model error {excess:.2g}"
    return "; ".join(filter(None, (text, figures["mmd.note"])))


def pooled_text(figures: Figures) -> str:
    """Compares the distance of black-box models from the pooled data with that of training alone."""
    if figures.get("pooled.mean") is None or figures.get("mmd.first") is None:
        return ""
    text = f"mean MMD {figures['pooled.mean']:.2g} with the exchange"
    if (alone := figures["pooled.first"]) is not None:
        text += f", {alone:.2g} alone (first messages)"
    if figures.get("privacy.budgets"):
        text += ", where first messages stand for the private rows"
    if (together := figures.get("pooled.model")) is not None:
        text += f", {together:.2g} for one model of all rows"
    return text


def _sources(figures: Figures) -> str:
    if (mixed := figures.get("mmd.mixed")) is None:
        return figures.get("mmd.sources_note") or ""
    text = f"the estimated shares of the sites' data came {max(100 * mixed, 0):.0f} % of the way to the equilibrium"
    predicted = figures["mmd.predicted_mixed"]
    return text if predicted is None else f"{text} ({100 * predicted:.0f} % predicted)"


def _speed(figures: Figures, clock: Clock) -> str:
    measured = figures.get("measured.rate")
    predicted = figures.get("predicted.rate")
    if measured is None:
        return "" if predicted is None else f"the distance should shrink by {shrinkage(predicted)} per {clock.step}"
    prediction = "not predicted" if predicted is None else f"predicted {shrinkage(predicted)}"
    return f"the distance shrinks by {shrinkage(measured)} per {clock.step}, {prediction}"


def _regret(figures: Figures) -> str:
    if (largest := figures.get("nash_gap.max")) is None:
        return ""
    mean = figures.get("nash_gap.mean")
    average = "" if mean is None else f", {mean:.3g} on average"
    return f"at most {largest:.3g} nats (the Nash gap){average}"


def _class_shares(figures: Figures) -> str:
    if (variation := figures.get("total_variation.mean")) is None:
        return ""
    return f"class shares differ from the equilibrium by {100 * variation:.1f} % of the rows"


def _consensus(figures: Figures, clock: Clock) -> str:
    if (distance := figures.get("consensus.distance")) is None:
        return ""
    text = f"the consensus distance ended at {distance:.3g}"
    if (factor := figures["consensus.factor"]) is not None:
        text += f"; its square root changed by the factor {factor:.4f} per {clock.step}"
        if (predicted := figures["consensus.predicted_factor"]) is not None:
            text += f", predicted {'at most ' if figures['consensus.is_bound'] else ''}{predicted:.4f}"
    return text


def reference_name(long_run: str | None) -> str:
    """Returns the name of the point from which errors are measured: `equilibrium` or `long-run mean`.

    The argument is the value of `Prediction.long_run`.
    """
    return "equilibrium" if long_run is None else "long-run mean"


def honesty_sentence(attacks: Mapping[Any, str | None], honest: Mapping[str, Any] | None) -> str | None:
    """Returns a sentence that lists the Byzantine players and states the error of the honest players.

    The sentence has no full stop. The result is None if all players are honest.

    Arguments:
        attacks: the name of each player's attack, or None for an honest player; empty if attacks were not recorded.
        honest: the result of `honest_error`.
    """
    if honest is None:
        return None
    by_name = by_key((name, str(player)) for player, name in attacks.items() if name is not None)
    listed = "; ".join(f"{name}: {first_names(players, _NAMED)}" for name, players in by_name.items())
    count = sum(map(len, by_name.values()))
    verb = "is" if count == 1 else "are"
    hostile = f"{count} of {len(attacks)} players {verb} Byzantine ({listed})" if count else ""
    if hostile and (weight := honest.get("hostile_weight")) is not None:
        hostile += f", to which an honest player gives {weight:.1%} weight on average"
    measured, predicted = honest.get("rms"), honest.get("predicted_rms")
    if measured is None:
        return hostile or None
    expected = "" if predicted is None else f", predicted {predicted:.4g}"
    distance = f"the honest players are {measured:.4g} away from the honest equilibrium{expected}"
    return f"{hostile}; {distance}" if hostile else distance


def privacy_sentence(figures: Mapping[str, Any], players: int) -> str | None:
    """Returns a sentence, without a full stop, on the privacy budget that was spent, or None if there is no budget.

    Arguments:
        figures: the result of `privacy_figures`. Some keys may be missing.
        players: the total number of players.
    """
    if figures.get("epsilon_max") is None:
        return None
    text = f"Privacy spent per row: ε up to {figures['epsilon_max']:.3g}, δ up to {figures['delta_max']:.3g}"
    budgets, exhausted = figures.get("budgets"), figures.get("exhausted_networks")
    if budgets and budgets < players:
        text += f" ({budgets} of {players} players {'has' if budgets == 1 else 'have'} a budget)"
    if exhausted:
        text += f"; {exhausted} {'network has' if exhausted == 1 else 'networks have'} no budget left for another step"
    measured, predicted = figures["measured_cost_rms"], figures["predicted_cost_rms"]
    if predicted is None:
        return text
    if measured is None:
        return f"{text}; the noise is predicted to shift the equilibrium by {predicted:.3g}"
    text += f"; the noise shifts the equilibrium by {measured:.3g}, predicted {predicted:.3g}"
    return text + (_BEFORE if measured < _FAR_BELOW * predicted else "")


def unpaid_sentence(players: Sequence[tuple[Hashable, float | None, bool | None]]) -> str | None:
    """Returns a warning about neural networks whose privacy budget did not allow a single training step.

    The warning has no full stop. The result is None if there is no such network.

    Arguments:
        players: each player's name, the ε that it spent, and whether its budget is exhausted. The last two are None for
            a player without a budget.
    """
    unpaid = [player for player, epsilon, exhausted in players if exhausted and epsilon == 0]
    if not unpaid:
        return None
    return (
        f"{names_of(unpaid)} learned nothing from private rows: the budget does not allow a single training step at "
        "this `privacy.noise`; increase the noise or epsilon"
    )
