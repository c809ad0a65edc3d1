"""The replay of a run: mean and variance of every error, given who moved when and what each move had heard."""

from collections import defaultdict
from typing import Any

import numpy as np
import pytest

from nashgossip.games import (
    Bernoulli,
    Defence,
    ExponentialFamily,
    Game,
    Gaussian,
    Gossip,
    PlayerSpec,
    StepSize,
)
from nashgossip.games.families import Poisson
from nashgossip.games.theory import ClosedForm
from nashgossip.games.theory.replays.log_codes import RESTORED
from nashgossip.games.theory.replays.move_inputs import ReplayError
from nashgossip.games.theory.replays.move_log import MoveLog
from nashgossip.games.theory.replays.replay import expected_means, replay
from nashgossip.runners import Duration, Network, rounds, virtual
from nashgossip.runners.network.settings import Churn, Link
from nashgossip.topology import attach_alpha, generate_graph

PLAYERS, SAMPLES = 7, 20
SLOW = Network(
    compute=Duration("exponential"),
    speed={2: 3.0},
    link=Link(latency=Duration("exponential", mean=0.7), loss=0.2, duplication=0.1),
    churn=Churn(20.0, 4.0),
)


def game_of(family: ExponentialFamily, **options: Any) -> Game:
    graph = attach_alpha(generate_graph("small_world", n=PLAYERS, k=4, p=0.3, seed=1), 0.3)
    means = np.random.default_rng(0).uniform(0.2, 0.8, (PLAYERS, family.size))
    specs = {
        player: PlayerSpec(
            family=family,
            data=family.sample(mu, 60, np.random.default_rng(k)),
            samples=SAMPLES,
            smoothing=1.0,
            **options,
        )
        for k, (player, mu) in enumerate(zip(graph, means, strict=True))
    }
    return Game(graph, specs)


def played(game: Game, engine: Any = virtual, **options: Any) -> tuple[MoveLog, Any, Any]:
    """The moves of a run, how many each player had made at each observation, and the mean parameters there."""
    log, made, means = MoveLog(len(game.players)), [], []
    for observed in engine(game, **{"seed": 3, "moves": 40} | options):
        for k, view in enumerate(observed.players):
            log.add(k, view.heard)
        made.append([view.moves for view in observed.players])
        means.append(observed.means)
    return log, np.array(made), np.array(means)


def followed(game: Game, log: MoveLog, curvature: float) -> dict[tuple[int, int], float]:
    """Expected square error of each player after each of its moves, by the recursion of the theory, cell by cell."""
    closed_form = ClosedForm.of(game)
    alpha = closed_form.listening + np.diag(closed_form.self_weights)
    memory, family = game.specs[game.players[0]].gossip.keeps.window, closed_form.family
    heard = [[j for j in range(PLAYERS) if j != i and alpha[i, j] > 0] for i in range(PLAYERS)]
    rows = [log.of(i)[:, 1:] for i in range(PLAYERS)]
    covariance: dict[Any, dict[Any, float]] = {i: defaultdict(float) for i in range(PLAYERS)}
    mean = {i: closed_form.start[i] for i in range(PLAYERS)}
    made, found = [0] * PLAYERS, dict[tuple[int, int], float]()

    def write(i: int) -> None:
        first = rows[i][made[i] - 1, 0] if made[i] else 0
        last = rows[i][made[i], 0] if made[i] < len(rows[i]) else first + 50
        noise = float(family.variance(mean[i]).mean() + curvature * covariance[i][i]) / SAMPLES
        for sequence in range(first, last):
            letter = (i, sequence)
            covariance[letter] = defaultdict(float, covariance[i])
            for other in covariance:
                covariance[other][letter] = covariance[letter][other] = covariance[i][other]
            covariance[letter][letter] = covariance[i][i] + noise
            mean[letter] = mean[i]

    def learn(i: int) -> bool:
        row = rows[i][made[i], 1:].reshape(len(heard[i]), memory)
        letters = [(j, int(s)) for j, held in zip(heard[i], row, strict=True) for s in held if s >= 0]
        if any(letter not in mean for letter in letters):
            return False
        counts = {j: sum(letter[0] == j for letter in letters) for j in heard[i]}
        weights = {letter: alpha[i, letter[0]] / counts[letter[0]] for letter in letters}
        total = alpha[i, i] + sum(weights.values())
        eta = game.specs[game.players[i]].step.at(made[i])
        parts = {i: 1 - eta, **{letter: eta * weight / total for letter, weight in weights.items()}}
        mean[i] = eta * alpha[i, i] / total * closed_form.anchors[i] + sum(w * mean[x] for x, w in parts.items())
        new = {x: sum(w * covariance[y][x] for y, w in parts.items()) for x in covariance}
        own = sum(w * new[y] for y, w in parts.items())
        for x, value in new.items():
            covariance[i][x] = covariance[x][i] = value
        covariance[i][i] = own
        return True

    for i in range(PLAYERS):
        found[i, 0] = float(((mean[i] - closed_form.equilibrium[i]) ** 2).mean())
        write(i)
    while any(count < len(row) for count, row in zip(made, rows, strict=True)):
        i = next(i for i in range(PLAYERS) if made[i] < len(rows[i]) and learn(i))
        made[i] += 1
        found[i, made[i]] = float(((mean[i] - closed_form.equilibrium[i]) ** 2).mean()) + covariance[i][i]
        write(i)
    return found


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "options",
    [
        {},
        {"gossip": Gossip(memory=2, every=2)},
        {"gossip": Gossip(style="push-pull", fan_out=1, fresh=True)},
        {"step": StepSize(0.5)},
        {"step": StepSize(horizon=5.0)},
    ],
    ids=["plain", "memory", "push-pull", "damped", "falling steps"],
)
@pytest.mark.parametrize(("family", "curvature"), [(Gaussian((3,)), 0.0), (Bernoulli((3,)), -1.0)])
def test_it_is_the_recursion_of_the_theory(options: dict[str, Any], family: Any, curvature: float) -> None:
    game = game_of(family, **options)
    log, made, _ = played(game, moves=8, network=SLOW)
    found, expected = replay(game, log, made), followed(game, log, curvature)
    for record, counts in enumerate(made):
        for player, count in enumerate(counts):
            assert found.squares[record, player] == pytest.approx(expected[player, count], rel=1e-9)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("family", [Gaussian((6,)), Bernoulli((6,)), Poisson((6,))])
def test_runs_are_as_far_from_the_equilibrium_as_it_says(family: Any) -> None:
    """Rounds have one schedule, so that their mean over many seeds is the expectation."""
    game, runs = game_of(family), 30
    equilibrium = ClosedForm.of(game).equilibrium
    errors = []
    for seed in range(runs):
        log, made, means = played(game, rounds, seed=seed, moves=12)
        errors.append(((means - equilibrium) ** 2).mean(axis=2))
    found, measured = replay(game, log, made), np.stack(errors)
    scores = (measured.mean(axis=0) - found.squares)[1:] / (found.deviations[1:] / np.sqrt(runs))
    assert np.abs(scores).max() < 5
    spread = measured.mean(axis=2).std(axis=0, ddof=1)[1:] / found.histories.std(axis=1)[1:]
    assert 0.8 < spread.mean() < 1.25


def test_many_messages_are_followed_by_histories(monkeypatch: pytest.MonkeyPatch) -> None:
    game = game_of(Gaussian((3,)))
    log, made, _ = played(game, network=SLOW)
    exact = replay(game, log, made)
    monkeypatch.setattr("nashgossip.games.theory.replays.states._MOST_EXACT", 0)
    drawn = replay(game, log, made)
    assert not np.array_equal(drawn.variances, exact.variances)
    assert drawn.variances[10:].mean() == pytest.approx(exact.variances[10:].mean(), rel=0.05)


def test_moves_that_come_twice_count_once_and_missing_ones_are_noticed() -> None:
    game = game_of(Gaussian((3,)))
    log, made, _ = played(game, rounds, moves=6)
    rows = np.concatenate([np.arange(1, 7, dtype=np.int32)[:, None], log.of(0)], axis=1)
    before = replay(game, log, made).squares
    log.add(0, rows[3:])
    assert np.array_equal(replay(game, log, made).squares, before)
    other = rows[3:].copy()
    other[-1, -1] -= 1
    for wrong in (other, rows[-1:] + np.int32(2), None):
        again, _, _ = played(game, rounds, moves=6)
        again.add(0, wrong)
        with pytest.raises(ReplayError):
            replay(game, again, made)


@pytest.mark.parametrize("memory", ["replace", "accumulate"])
def test_players_that_hear_nothing_stay_at_their_own_data(memory: str) -> None:
    game = game_of(Gaussian((3,)), gossip=Gossip(memory=memory))
    late = Network(link=Link(latency=Duration("exponential", mean=1e9)))
    log, made, means = played(game, moves=3, network=late)
    errors = ((means - ClosedForm.of(game).equilibrium) ** 2).mean(axis=2)
    assert replay(game, log, made).squares == pytest.approx(errors)


def test_no_schedule_tells_what_a_defence_does() -> None:
    game = game_of(Gaussian((3,)), defence=Defence(clip=0.3))
    log, made, _ = played(game, rounds, moves=6)
    with pytest.raises(ReplayError, match="weights messages by their content"):
        replay(game, log, made)


def test_a_return_to_a_checkpoint_restores_the_state_and_keeps_the_lost_messages() -> None:
    family = Gaussian((1,))
    specs = {
        p: PlayerSpec(family, data=family.space.batch({"x": np.full((2, 1), 8.0 * p)}), start="data") for p in (0, 1)
    }
    game = Game(attach_alpha(generate_graph("complete", n=2), 0.5), specs)
    new = 1 << 24
    reports = [
        (0, [[1, 0, 1, 0]]),
        (1, [[1, 0, 1, 1]]),
        (0, [[2, 0, 2, 1]]),
        (0, [[1, 0, 1, 0], [1, RESTORED, new, -1]]),  # The checkpoint repeats a reported move.
        (1, [[2, 0, 2, 2]]),  # This message is from the lost move.
        (0, [[2, 0, new, 2]]),
        (1, [[3, 0, 3, new]]),
        (0, [[1, 0, 1, 0], [1, RESTORED, new, -1], [1, RESTORED, 2 * new, -1]]),
        (1, [[0, RESTORED, new]]),
    ]
    log = MoveLog(2)
    records = []
    for player, rows in reports:
        log.extend(np.array([player]), np.array([rows], np.int32))
        records.append(log.shapes[0])
    means = expected_means(game, log, np.array(records), ClosedForm.of(game))
    changed = [means[k, player, 0] for k, (player, _) in enumerate(reports)]
    assert changed == pytest.approx([4, 6, 3, 4, 5.5, 2.75, 5.375, 4, 8])
    assert log.offsets.tolist() == [4, 4]
