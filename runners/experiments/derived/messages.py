"""The derived size, balancing and encoding of the rows that players generate."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ....agents.models.describing.description import class_count
from ....games import PlayerSpec
from ....games.checks.balancing import ignores_weights
from ....games.checks.rounding_warning import is_distorted
from ....games.messages.encoding import Encoding
from ....games.model_traits import ModelFactory, tags_of
from ....games.variables.pixels import Pixels
from ..experiment import Experiment
from ..sections.play import PlaySection
from .moves import ENOUGH_PLAYERS, Reach, waits_for_messages

USUAL_ROWS = 2000
"""The rows of a message, unless there are many classes, many private rows or many senders."""

DENSE_SENDERS = 4
"""The number of senders from which on half as many rows suffice, because an inbox has several messages of a class."""

LONG_RUN_ROWS = 500
"""The limit on the rows of a message if a run needs the general default of 200 moves, or more."""

ROWS_PER_CLASS = 100
"""The rows that a message should have of each class."""

MOST_ROWS = 12_000
"""The limit to which many classes or private rows raise the size of a message."""

INBOX_ROWS = 60_000
"""The limit on the received rows on which a player trains."""

INBOX_BYTES = 256_000_000
"""The limit on the size of these rows before encoding."""

FEWEST_BALANCED_ROWS = 2
"""The rows of each class below which a balanced message would show no class's variance."""

EVALUATION_BYTES = 64_000_000
"""The size of all players' samples above which they are shortened. The driver receives and examines all of them."""

FEWEST_ROWS = 250
"""The rows below which no sample is shortened. A class with a share of 2 % is then missed with a chance below 1 %."""

_LARGEST_ROUNDED = 1e30
"""Larger private values are sent exactly, because generated values might exceed the range of 32 bits."""

_INSPECTED_ROWS = 200
"""The rows of each batch by which images of bytes are recognised."""


def message_rows(experiment: Experiment, reach: Reach, players: Sequence[PlayerSpec], factor: float) -> int | None:
    """Returns the number of rows in a message, or None to keep the default. `factor` scales the usual number."""
    window = experiment.gossip.keeps.window
    size_sets_weights = experiment.gossip.weights == "rows" or experiment.commons
    if not reach.senders or window is None or size_sets_weights or _size_delays_learning(experiment):
        return None
    usual = USUAL_ROWS if reach.usual_senders < DENSE_SENDERS else USUAL_ROWS // 2
    wanted = max(round(factor * usual), ROWS_PER_CLASS * max(map(class_count, players)))
    if not experiment.privacy.has_budget:
        wanted = max(wanted, *(spec.rows for spec in players))
    row_bytes = max(spec.variables.row_bytes for spec in players)
    fitting = min(INBOX_ROWS, INBOX_BYTES // row_bytes) // (reach.senders * window)
    return max(PlaySection().samples, min(wanted, max(map(most_rows, players)), fitting))


def evaluation_rows(experiment: Experiment, players: Sequence[PlayerSpec], factor: float) -> int | None:
    """Returns a smaller number of rows for costly generators or many large rows, or None to keep the default."""
    rows = min(map(most_rows, players))
    if len(players) > ENOUGH_PLAYERS:
        fitting = int(min(factor, 1) * EVALUATION_BYTES) // sum(spec.variables.row_bytes for spec in players)
        rows = min(rows, max(FEWEST_ROWS, fitting // 50 * 50))
    return rows if rows < experiment.play.measure else None


def most_rows(spec: PlayerSpec) -> int:
    """Returns the limit on the derived number of rows that a player generates at a time."""
    assert isinstance(spec.model, ModelFactory)  # Only black-box models have derived settings.
    return tags_of(spec.model.source).most_rows or MOST_ROWS


def can_balance(players: Sequence[PlayerSpec], senders: Iterable[PlayerSpec]) -> bool:
    """Returns whether each sender could send balanced messages to each player, as a changing graph may require."""
    if len({spec.label for spec in players}) > 1 or any(map(ignores_weights, players)):
        return False
    if any(spec.label is None or spec.label not in spec.variables for spec in players):
        return False
    return all(map(can_send_balanced, senders))


def can_send_balanced(spec: PlayerSpec) -> bool:
    """Returns whether a player can generate rows of given classes, and its messages have room for all classes."""
    if spec.traits is None or spec.label is None or spec.traits.class_variable != spec.label:
        return False
    has_room = spec.samples >= FEWEST_BALANCED_ROWS * class_count(spec)
    return has_room and spec.variables[spec.label].publish and spec.gossip.sampling == "independent"


def message_encoding(experiment: Experiment, players: Sequence[PlayerSpec]) -> Encoding:
    """Returns a compact encoding. It rounds only if the private rows show that this does no harm."""
    may_read_rows = experiment.data.where == "driver" and not experiment.privacy.has_budget
    has_attackers = any(spec.conduct is not None for spec in players)  # Their values may have any size.
    if not may_read_rows or has_attackers:
        return "compact"
    arrays = [part.compact[v.name] for spec in players for part in spec.parts for v in part.space if v.kind == "real"]
    if not arrays or any(len(values.shape) == 1 for values in arrays):  # Columns of tables keep their exact values.
        return "compact"
    if all(map(_are_byte_images, arrays)) and _is_harmless("compact-8", players):
        return "compact-8"
    largest = max(max(float(np.max(values)), -float(np.min(values))) for values in arrays)
    if largest < _LARGEST_ROUNDED and _is_harmless("compact-32", players):
        return "compact-32"
    return "compact"


def _size_delays_learning(experiment: Experiment) -> bool:
    """Returns whether larger messages could arrive too late to be used."""
    network = experiment.network
    limits = [network.bandwidth, network.uplink, network.downlink, network.sites.capacity]
    limits += [edge.bandwidth for edge in network.edges]
    if all(limit is None for limit in limits):
        return False
    return not waits_for_messages(experiment) or experiment.play.time_limit is not None


def _are_byte_images(values: NDArray[Any] | Pixels) -> bool:
    """Returns whether rows have several axes, and the values 0, …, 255 or these divided by 255."""
    if isinstance(values, Pixels):
        return len(values.shape) >= 3
    if values.ndim < 3 or values.min() < 0 or values.max() > 255:
        return False
    levels = values[:_INSPECTED_ROWS].astype(np.float64)
    if values.max() <= 1:
        levels *= 255
    return np.allclose(levels, np.rint(levels))


def _is_harmless(encoding: Encoding, players: Sequence[PlayerSpec]) -> bool:
    return not any(is_distorted(replace(spec, gossip=replace(spec.gossip, encoding=encoding))) for spec in players)
