"""Membership inference on independent and on stratified messages: the table of docs/audit.md.

Each game is audited at distance 1 with independent rows, with stratified rows of equal error and of equal size, and for
an attacker who knows the parameters. The cells are the AUC of the attack that is strongest on average, with the
standard error over seeds. The part `order-statistics` measures how well one message locates the mean of a Gaussian.
"""

import argparse
import os
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

os.environ.setdefault("OMP_NUM_THREADS", "1")

import numpy as np
from scipy.special import ndtri

from nashgossip.agents import Player, blueprints
from nashgossip.games import Game, predict
from nashgossip.games.messages.stratified import Stratified
from nashgossip.games.theory import rows_for_error
from nashgossip.runners import Experiment, build_game, load_experiment, rounds
from nashgossip.runners.audits import audit_batches
from nashgossip.runners.audits.audit import RowEncoder
from nashgossip.runners.engines import PublishedBatches
from nashgossip.runners.engines.published import PublishedBatch

ROWS, EXACT = 200, 10_000
"""The rows of an independent message, and the stratified rows that stand for the parameters of a model."""

FIRST_SEED = 2
"""The ridge penalty of the least-squares attack was chosen on `digits` with seed 1."""

GAMES = {
    "digits": ("digits", ["runner=rounds", "play.moves=20", "data.holdout=0.5", "data.train_rows=20"]),
    "trees": (
        "heart-disease",
        ["data.options.one_hot=false", "model={kind: trees}", "data.train_rows=25", "play.moves=6"],
    ),
}


def played(plan: Experiment, game: Game) -> tuple[dict[str, list[PublishedBatch]], list[Player]]:
    """Plays a game, and returns the first, the last and all messages of each player, and the players at the end."""
    moves = plan.play.moves
    kept = PublishedBatches.of(game, moves + 1)
    *_, last = rounds(game, seed=plan.seed, moves=moves, every=moves, keep_states=True, on_delivery=kept.add)
    messages = kept.batches
    newest = max(one.sequence for one in messages)
    players = [blueprint.build() for blueprint in blueprints(game, plan.seed)]
    for player in players:
        player.load(last.states[player.name])
    first, final = ([one for one in messages if one.sequence == number] for number in (0, newest))
    return {"first": first, "last": final, "all": messages}, players


def audited(plan: Experiment, game: Game, messages: Sequence[PublishedBatch], shadows: int = 0) -> dict[str, float]:
    """Returns the AUC of each membership inference attack by a direct receiver, pooled over all players."""
    audit = audit_batches(plan, game, messages, shadows=shadows, seed=plan.seed, max_distance=1)
    return {name: found.auc for name, found in audit.together[0].attacks.items() if found is not None}


def rows_of_equal_error(game: Game, players: Sequence[Player]) -> int:
    """Returns the stratified message size with the same noise floor or, without a prediction, equally exact means."""
    if (floor := predict(game).noise_floor_rms) is not None:
        size = rows_for_error(game, floor, "stratified")
        assert size is not None
        return size.rows
    rng, model = np.random.default_rng(0), players[0].model
    encoder = RowEncoder(model.space, model.generate(EXACT, rng))

    def variance(rows: int, generator: np.random.Generator) -> float:
        return float(np.var([encoder.mean_statistics(model.generate(rows, generator)) for _ in range(60)], 0).mean())

    sizes = [ROWS // 2**k for k in range(5)]
    variances = [variance(rows, Stratified(rng)) for rows in sizes]
    return round(float(np.exp(np.interp(np.log(variance(ROWS, rng)), np.log(variances), np.log(sizes)))))


def parameters(players: Sequence[Player]) -> list[PublishedBatch]:
    """Returns a sample of each model that is large enough to reveal its parameters."""
    rng = Stratified(np.random.default_rng(0))
    return [PublishedBatch(player.name, 0, (), player.model.generate(EXACT, rng)) for player in players]


def attacks(name: str, seed: int, shadows: int) -> Iterator[tuple[str, int, str, dict[str, float]]]:
    """Yields the kind of message, its rows, the messages that the attacker has, and the AUC of each attack."""
    source, settings = GAMES[name]
    rows = ROWS
    for kind in ("independent", "stratified, equal error", "stratified, equal size"):
        rows = ROWS if kind.endswith("size") else rows
        own = [f"seed={seed}", f"gossip.sampling={kind.partition(',')[0]}", f"play.samples={rows}", "audit.batches=100"]
        plan = load_experiment(source, [*settings, *own])
        game = build_game(plan)
        assert isinstance(game, Game)
        messages, players = played(plan, game)
        for which, kept in messages.items():
            yield kind, rows, which, audited(plan, game, kept, shadows if which == "all" else 0)
        if kind == "independent":
            rows = rows_of_equal_error(game, players)
    opened = [blueprint.build() for blueprint in blueprints(game, seed)]
    for player in opened:
        player.open()
    for which, known in (("first", opened), ("last", players)):
        yield "the parameters", 0, which, audited(plan, game, parameters(known))


def cell(runs: Sequence[Mapping[str, float]], names: Sequence[str]) -> str:
    """Formats the AUC of the strongest of some attacks."""
    best = max(names, key=lambda name: np.mean([run[name] for run in runs]))
    areas = [run[best] for run in runs]
    return f"{np.mean(areas):.3f} ± {np.std(areas, ddof=1) / np.sqrt(len(areas)):.3f} ({best})"


def compare(name: str, seeds: range, shadows: int) -> None:
    """Prints the table of a game."""
    areas: dict[str, dict[str, list[dict[str, float]]]] = defaultdict(lambda: defaultdict(list))
    sizes = defaultdict(list)
    for seed in seeds:
        for kind, rows, which, found in attacks(name, seed, shadows):
            areas[kind][which].append(found)
            sizes[kind].append(rows)
    print(f"\n| {name} | rows | first message | last message | all messages | all, without least squares |")
    for kind, columns in areas.items():
        cells = [cell(runs, list(runs[0])) for runs in columns.values()]
        if runs := columns.get("all"):
            cells.append(cell(runs, [attack for attack in runs[0] if attack != "least-squares"]))
        print(f"| {kind} | {np.mean(sizes[kind]):.0f} | {' | '.join(cells)} |", flush=True)


def order_statistics() -> None:
    """Prints the RMS error of estimates of a Gaussian's mean from one message, in standard deviations.

    The k-th smallest stratified value lies in the k-th stratum, which confines the mean to an interval. The estimate is
    the middle of the intersection of these intervals.
    """
    rng, trials = np.random.default_rng(0), 5000
    print("\n| rows | mean of independent rows | mean of stratified rows | their order statistics |")
    for rows in (20, ROWS):
        values = np.sort(Stratified(rng).standard_normal((rows, trials)), axis=0)
        edges = ndtri(np.linspace(0, 1, rows + 1))[:, None]
        middle = ((values - edges[1:]).max(axis=0) + (values - edges[:-1]).min(axis=0)) / 2
        estimates = rng.standard_normal((rows, trials)).mean(axis=0), values.mean(axis=0), middle
        print(f"| {rows} | {' | '.join(f'{np.sqrt(np.mean(one**2)):.2g}' for one in estimates)} |")


def main() -> None:
    """Runs the chosen parts and prints their tables."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", default=[*GAMES, "order-statistics"])
    parser.add_argument("--seeds", type=int, default=4)
    parser.add_argument("--shadows", type=int, default=0, help="shadow games of the audits of all messages")
    arguments = parser.parse_args()
    for part in arguments.parts:
        if part == "order-statistics":
            order_statistics()
        else:
            compare(part, range(FIRST_SEED, FIRST_SEED + arguments.seeds), arguments.shadows)


if __name__ == "__main__":
    main()
