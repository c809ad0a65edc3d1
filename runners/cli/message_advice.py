"""The advice of `nashgossip topology --target-error` on the size of messages."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import asdict, replace
from typing import Any, Literal

from rich.table import Table

from ...games import FleetGame, Game, Prediction, predict
from ...games.checks.balancing import balanced_classes
from ...games.embedding.before_play import expected_linear_game
from ...games.messages.encoding import message_bytes
from ...games.theory.equilibrium import ClosedForm
from ...games.theory.message_size import MessageSize, rows_for_error, search_rows
from ...topology.graph import used_edges
from ..convergence.forecast.simulating import expected_run
from ..convergence.reference.costs import has_hostile
from ..convergence.reference.prediction import predict_as_played
from ..engines.base import BaseEngine
from ..experiments.experiment import ExperimentError
from ..experiments.prepare import Prepared
from .output.cells import bare_table

_SAMPLINGS: tuple[Literal["independent", "stratified"], ...] = ("independent", "stratified")


def require_players(ready: Prepared) -> Game:
    """Returns the game of an experiment, which must not be a `FleetGame`.

    For a `FleetGame`, the function raises `ExperimentError`, because predicting the message size would take too long.
    """
    if isinstance(ready.game, FleetGame):
        raise ExperimentError(
            f"generator {ready.experiment.topology.generator!r} makes a fleet of arrays, for which --target-error "
            "gives no "
            "advice; use a graph of at most 1,000 players with the same degree and self-weight"
        )
    return ready.game


def advise_message_size(
    ready: Prepared, prediction: Prediction, target_error: float, linear: Game | None = None
) -> dict[str, Any]:
    """For each sampling method, returns the message size that meets the target error, as values for JSON.

    The entry of a sampling method is None if the model does not support the method. The key `bytes` of an entry is the
    size of the largest message.

    Arguments:
        prediction: the result of `predict_as_played` for the experiment with its current message size.
        linear: the linear game of black-box players, whose sizes are then forecast.
    """
    game, encoding = require_players(ready), ready.experiment.gossip.encoding
    floor = _floor_as_played(ready.engine, game, prediction, ready.experiment.play.moves)
    spaces = {game.edge_space(j, i) for j, i in used_edges(game.graph)}
    advice: dict[str, Any] = {"target_error": target_error, "encoding": encoding}
    notes, weights = [], 8 * max(map(balanced_classes, game.specs.values()))
    for sampling in _SAMPLINGS:
        if linear is not None and sampling == "stratified":
            advice[sampling] = None
            notes.append("The noise of stratified rows depends on the model, and is not forecast.")
            continue
        if linear is None:
            size = rows_for_error(game, target_error, sampling, floor)
        else:
            size = _forecast_size(ready, game, linear, target_error)
        if size is None:
            advice[sampling] = None
            subject = "Class-balanced messages cannot have" if weights else "The model cannot generate"
            notes.append(f"{subject} {sampling} rows.")
            continue
        largest = max((message_bytes(space, size.rows, encoding) for space in spaces), default=0)
        advice[sampling] = {**asdict(size), "bytes": largest + weights}
        if not size.meets_target:
            notes.append(
                f"With {sampling} rows the target is out of reach: the largest message, of {size.rows:,} rows, "
                f"leaves a distance of {size.noise_floor_rms:.3g}."
            )
    if advice["stratified"] is not None and any(v.kind != "real" for space in spaces for v in space):
        notes.append(
            "Stratification does not help values that occur less than once in a message. At the same distance, the "
            "smaller message can therefore have a larger regret and a lower accuracy."
        )
    if encoding != "plain" and any(v.kind == "count" for space in spaces for v in space):
        notes.append("The bytes assume counts below 256; larger counts take more.")
    if has_hostile(game):
        notes.append("The distance is that of honest play; the effect of the attackers comes on top.")
    return {**advice, "notes": notes}


def advice_parts(advice: Mapping[str, Any]) -> Iterator[Table | str]:
    """Yields the result of `advise_message_size` as a table and sentences."""
    yield f"Messages for a distance of at most {advice['target_error']:g}, as played here"
    table = bare_table("gossip.sampling", "play.samples", f"bytes ({advice['encoding']})", "distance")
    for sampling in _SAMPLINGS:
        if (size := advice[sampling]) is not None and size["meets_target"]:
            table.add_row(sampling, str(size["rows"]), f"{size['bytes']:,}", f"{size['noise_floor_rms']:.3g}")
        else:
            table.add_row(sampling, "–", "–", "–")
    yield table
    yield from advice["notes"]


def _forecast_size(ready: Prepared, game: Game, linear: Game, target_error: float) -> MessageSize:
    """Returns the smallest messages of black-box players whose forecast noise floor meets the target."""
    experiment = ready.experiment
    anchors = ClosedForm.of(linear).anchors

    def floor(rows: int) -> float:
        specs = {player: replace(spec, samples=rows) for player, spec in game.specs.items()}
        sized = Game(game.graph, specs, anchored=game.anchored)
        resized = expected_linear_game(sized, anchors)
        return expected_run(sized, resized, ready.engine, seed=experiment.seed, moves=experiment.play.moves).floor

    return search_rows(game, floor, target_error)


def _floor_as_played(engine: BaseEngine, game: Game, known: Prediction, moves: int) -> Callable[[Game], float | None]:
    """Returns a function that predicts the noise floor of the game with a different message size or sampling method.

    Simulating a schedule takes seconds, so the returned function rescales the noise floor in `known` instead. This
    works because the squared noise floor is linear in the variances of the messages. The scale factor comes from the
    formula for messages that arrive without delay.

    Rescaling is not valid if the message size affects the timing, the weights or the rows that players keep. The
    function then makes a full prediction.
    """

    def predicted(sized: Game) -> float | None:
        return predict_as_played(engine, sized, moves=moves).noise_floor_rms

    def formula(sized: Game) -> float | None:
        return predict(sized, replace(known.schedule.lossless, fresh=known.schedule.fresh)).noise_floor_rms

    floor, stand_in = known.noise_floor_rms, engine.stand_in(game)
    if floor is None:
        return lambda sized: None
    counts_rows = any(
        spec.gossip.keeps.budget or spec.gossip.weights == "rows" or spec.stream for spec in game.specs.values()
    )
    if known.schedule.prompt or counts_rows or (stand_in and stand_in.sizes_matter) or not (base := formula(game)):
        return predicted
    return lambda sized: None if (found := formula(sized)) is None else found * floor / base
