"""Finds the settings of the release and of the sender that have no effect in a game."""

from collections.abc import Hashable, Mapping

from .....agents.exchange.plan import plan_of
from .....games import Game, PlayerSpec
from ...experiment import Experiment
from ..data.players import names_in

type _Specs = Mapping[Hashable, PlayerSpec]

_NOT_STRATIFIED = (
    "gossip.sampling has no effect: rows that are passed on are not stratified; set model.sender=generate, or leave it "
    "out"
)


def review_stages(experiment: Experiment, game: Game) -> dict[str, str | None]:
    """Returns the `conditions.Review` of the keys `release` and `sender`, also in the entries of `model.players`."""
    model = experiment.model
    if model.family is not None:
        return {}
    written = names_in(experiment, game.specs).by_player({name: name for name in model.players}, "model.players")
    review = {}
    for stage, value, why_unused in (("release", None, _unused_release), ("sender", "generate", _unused_sender)):
        specs_by_key: dict[str, dict[Hashable, PlayerSpec]] = {}
        for player, spec in game.specs.items():
            if getattr(spec, stage) != value:
                is_own = player in written and stage in model.players[written[player]]
                key = f"model.players.{written[player]}.{stage}" if is_own else f"model.{stage}"
                specs_by_key.setdefault(key, {})[player] = spec
        for key, specs in specs_by_key.items():
            reason = why_unused(game, specs)
            review[key] = reason and f"{key} has no effect: {reason}, or leave it out"
    stratified = [spec for spec in game.specs.values() if spec.stratified]
    if stratified and all(spec.passes_on for spec in stratified):
        review["gossip.sampling"] = _NOT_STRATIFIED
    return review


def _unused_release(game: Game, specs: _Specs) -> str | None:
    """Returns why the players that share one key `release` do not get its value, with the remedy."""
    release = next(iter(specs.values())).release
    if release != "public" and all(spec.commons for spec in specs.values()):
        return "a pool in `commons` sends its real rows; take it out of `commons`"
    plan = plan_of(game)
    if release == "protected" and plan is not None and plan.network is not None and not plan.settings.forwards:
        return (
            f"the exchange {plan.settings.name!r} sends the parameters of a personal model, which learns from the real "
            "rows; set play.exchange=data"
        )
    return None


def _unused_sender(game: Game, specs: _Specs) -> str | None:
    if game.exchange is None:
        return None
    return f"the exchange {game.exchange.name!r} decides what players send; set play.exchange=data"
