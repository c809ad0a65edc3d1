"""The values of the varied keys at each point of a study, from a grid or from a random sample."""

import math
from collections.abc import Callable
from typing import Any

import numpy as np

from ....agents.streams import keyed_stream
from ..definition.study_file import StudyError, StudyFile
from ..rows import Rows

_SAMPLE = 0x5A
"""The spawn key of the random stream from which points are drawn."""

Draw = Callable[[np.random.Generator], Any]


def varied_values(study: StudyFile) -> Rows:
    """Returns the values of the varied keys at each point. It raises `StudyError` if they do not fit the mode."""
    return _grid(study) if study.mode == "grid" else _sample(study)


def _grid(study: StudyFile) -> Rows:
    if study.trials is not None:
        raise StudyError(
            f"trials is {study.trials}, but a grid has one point for each combination of its values; set mode: sample"
        )
    for key, values in study.vary.items():
        if not isinstance(values, list) or not values:
            raise StudyError(
                f"vary.{key} is {values!r:.60}, expected a list of values in a grid; distributions such as "
                "{uniform: [0.1, 0.9]} need mode: sample"
            )
    return study.grid()


def _sample(study: StudyFile) -> Rows:
    """Draws the random settings (points) of a study in the mode `sample`.

    The points are drawn one after another, so that raising `trials` adds points without changing the earlier ones.
    """
    if study.trials is None:
        raise StudyError("mode is sample, but `trials`, the number of points to draw, is missing")
    if not study.vary:
        raise StudyError("mode is sample, but `vary` is empty; name the keys to draw")

    laws = {key: _law(key, law) for key, law in study.vary.items()}
    rng = keyed_stream(study.seed, _SAMPLE)
    return [{key: draw(rng) for key, draw in laws.items()} for _ in range(study.trials)]


def _law(key: str, law: Any) -> Draw:
    """Returns a function that samples a value of a varied key.

    `law` is a list of equally likely values, or a distribution such as `{uniform: [0.1, 0.9]}`.
    """
    if isinstance(law, list) and law:
        law = {"choice": law}
    if len(law) != 1 or next(iter(law)) not in _LAWS:
        raise StudyError(
            f"vary.{key} is {law!r:.60}, expected a list of values or one distribution of {', '.join(sorted(_LAWS))}, "
            f"such as {{uniform: [0.1, 0.9]}}"
        )
    ((name, arguments),) = law.items()
    try:
        draw = _LAWS[name](*arguments) if isinstance(arguments, list) else _LAWS[name](**arguments)
        draw(np.random.default_rng(0))
    except (TypeError, ValueError, ArithmeticError) as error:
        raise StudyError(f"vary.{key}: {name} refuses {arguments!r:.60}: {error}") from None
    return draw


def _between(draw: Callable[..., Any]) -> Callable[..., Draw]:
    """Wraps the sampling function `draw` as a distribution with a lower limit, an upper limit and an optional step.

    The result is a function that takes these parameters, checks the limits, and returns a sampler.
    """

    def law(low: float, high: float, *step: float) -> Draw:
        if not low < high:
            raise ValueError(f"the lower limit {low} is not below the upper limit {high}")
        return lambda rng: draw(rng, low, high, *step)

    return law


def _log_uniform(rng: np.random.Generator, low: float, high: float) -> float:
    return float(math.exp(rng.uniform(math.log(low), math.log(high))))


def _normal(mean: float = 0.0, sd: float = 1.0) -> Draw:
    return lambda rng: float(rng.normal(mean, sd))


_LAWS: dict[str, Callable[..., Draw]] = {
    "choice": lambda *values: lambda rng: values[rng.integers(len(values))],
    "lograndint": _between(lambda rng, low, high: int(_log_uniform(rng, low, high))),
    "loguniform": _between(_log_uniform),
    "normal": _normal,
    "quniform": _between(lambda rng, low, high, step: round(rng.uniform(low, high) / step) * step),
    "randint": _between(lambda rng, low, high: int(rng.integers(low, high))),
    "uniform": _between(lambda rng, low, high: float(rng.uniform(low, high))),
}
"""The distributions by their names in study files. Integer distributions exclude the upper limit."""
