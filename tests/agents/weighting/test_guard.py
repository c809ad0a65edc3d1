"""Defences of a listener: what is left out, what trust does, that rows stay stochastic, and that saved ones go on."""

from collections.abc import Hashable, Iterable
from typing import Any, ClassVar

import numpy as np
import pytest

from nashgossip.agents import ExponentialFamilyModel, Message, Player
from nashgossip.agents.edges import Neighbour
from nashgossip.agents.mailbox import Received
from nashgossip.agents.metrics.scoring.regret import estimate_regret
from nashgossip.agents.metrics.views import mean_parameters, shares
from nashgossip.agents.plugins import Plugin
from nashgossip.agents.weighting.guard import Guard, energy_test
from nashgossip.agents.weighting.rules import RuleWeighting, Weights
from nashgossip.games import Batch, Categorical, Defence, Game, Gaussian, PlayerSpec, Space, Variable
from nashgossip.games.adversaries import Screen, Trust
from nashgossip.games.messages.stratified import Stratified
from nashgossip.runners import play
from nashgossip.topology import attach_alpha, generate_graph

FAMILY = Gaussian((2,))
OWN = FAMILY.sample(np.zeros(2), 100, np.random.default_rng(0))
ALPHA = {"a": 0.4, "b": 0.3}


def rows(mean: float, seed: int, n: int = 100) -> Batch:
    return FAMILY.sample(np.full(2, mean), n, np.random.default_rng(seed))


def listener(defence: Defence | None, *, self_weight: float = 0.3) -> Player:
    """p, which hears a and b."""
    guard = None if defence is None else Guard(defence, [OWN], seed=0, index=0)
    spec = PlayerSpec(FAMILY, data=OWN, samples=5)
    made = Player("p", ExponentialFamilyModel(FAMILY), spec, seed=0, index=0, weighting=guard)
    made.connect(self_weight, {name: Neighbour(alpha, FAMILY.space) for name, alpha in ALPHA.items()}, {})
    return made


def guard_of(defence: Defence, own: Batch, neighbours: Iterable[str], seed: int = 0) -> Guard:
    made = Guard(defence, [own], seed=seed, index=0)
    made.resize(neighbours)
    return made


def weigh(guard: Guard, weights: Weights) -> Weights:
    """Applies a guard to the weights of one move, as a player does."""
    weighting = RuleWeighting(Plugin("weighting rule", guard, shared=False), None, int, guard._data)
    weighting.resize(guard._records)
    return weighting.weigh(weights, commit=True)


def hear(one: Player, number: int, **means: float) -> None:
    for k, (sender, mean) in enumerate(means.items()):
        one.receive(Message.of(rows(mean, 10 * number + k), sender=sender, sequence=number))


def test_without_a_defence_alpha_is_as_it_was_and_nothing_is_told() -> None:
    plain, guarded = listener(None), listener(Defence(clip=1.0))
    for one in (plain, guarded):
        hear(one, 1, a=0.0, b=5.0)
        one.move()
    assert shares(plain) is None
    assert shares(guarded) == pytest.approx(ALPHA)
    assert mean_parameters(guarded) == pytest.approx(mean_parameters(plain))
    assert "guard" not in plain.state()


def test_a_screen_leaves_out_what_is_told_apart_and_gives_its_weight_to_the_others() -> None:
    one = listener(Defence(screen=Screen()))
    hear(one, 1, a=0.0, b=3.0)
    one.move()
    assert shares(one) == pytest.approx({"a": 0.4 / 0.7, "b": 0.0})
    assert one.rejected == {"screened": 1}
    one.move()
    assert one.rejected == {"screened": 1}, "the same message is counted once"
    hear(one, 2, b=3.0)
    one.move()
    assert one.rejected == {"screened": 2}


def test_a_screen_leaves_its_own_distribution_out_as_often_as_its_level_says() -> None:
    level, times, refused = 0.1, 200, 0
    for number in range(times):
        own, message = rows(0.0, number, 30), Received(1, rows(0.0, 1000 + number, 40), 0)
        guard = guard_of(Defence(screen=Screen(level=level)), own, "a", seed=number)
        refused += weigh(guard, Weights(0.5, {"a": (0.5, [message])})).refused
    assert refused / times == pytest.approx(level, abs=4 * np.sqrt(level * (1 - level) / times))


def test_a_limit_tolerates_neighbours_that_differ() -> None:
    strict, lenient = listener(Defence(screen=Screen())), listener(Defence(screen=Screen(limit=0.3)))
    for one in (strict, lenient):
        hear(one, 1, a=1.0, b=4.0)
        one.move()
    assert shares(strict) == {"a": 0.0, "b": 0.0}
    assert shares(lenient) == pytest.approx({"a": 0.4 / 0.7, "b": 0.0})


def test_trust_falls_and_comes_back_by_its_rate() -> None:
    one = listener(Defence(trust=Trust(rate=0.5, scale=0.05)))
    told = []
    for number in range(8):
        hear(one, number, a=0.0, b=4.0 if number < 4 else 0.0)
        one.move()
        assert shares(one) is not None
        told.append(shares(one)["b"])
    assert told[:4] == sorted(told[:4], reverse=True)
    assert told[3:] == sorted(told[3:])
    assert told[0] < 0.3
    likely = 0.5**4 * 0.3  # of four messages of another kind, trust is about 1/16
    assert told[3] == pytest.approx(likely / (0.3 + 0.4 + likely), rel=0.4)


def test_a_bound_gives_what_it_cuts_off_to_the_own_rows() -> None:
    one = listener(Defence(clip=0.1))
    hear(one, 1, a=1.0, b=1.0)
    one.move()
    assert shares(one) == pytest.approx({"a": 0.1, "b": 0.1})
    expected = 0.8 * FAMILY.mean_statistics(OWN) + 0.1 * sum(FAMILY.mean_statistics(rows(1.0, 10 + k)) for k in (0, 1))
    assert mean_parameters(one) == pytest.approx(expected)


@pytest.mark.parametrize("self_weight", [0.3, 0.0])
def test_rows_stay_stochastic(self_weight: float) -> None:
    guard = guard_of(Defence(Screen(limit=0.3), Trust(), clip=0.5), OWN, ALPHA)
    rng = np.random.default_rng(1)
    for number in range(10):
        heard = {k: (a, [Received(number, rows(rng.uniform(0, 3), number), 0)]) for k, a in ALPHA.items()}
        found = weigh(guard, Weights(self_weight, heard))
        total = found.own + sum(share for share, _ in found.heard.values())
        assert total == pytest.approx(1.0) or (self_weight == 0 and total == 0 and found.refused)


def test_asking_does_not_change_what_is_thought() -> None:
    one, other = (listener(Defence(Screen(limit=0.1), Trust(rate=0.5))) for _ in range(2))
    for number in range(4):
        for p in (one, other):
            hear(p, number, a=0.5, b=2.0)
        assert estimate_regret(one, 1) is None or number
        one.move()
        other.move()
    assert one.state()["guard"] == other.state()["guard"]
    assert one.rejected == other.rejected


def test_a_restored_listener_goes_on_exactly() -> None:
    defence = Defence(Screen(limit=0.1), Trust(rate=0.3), clip=0.3)
    one, other = listener(defence), listener(defence)
    hear(one, 1, a=0.5, b=2.0)
    one.move()
    other.load(one.state())
    assert shares(other) == shares(one)
    for p in (one, other):
        hear(p, 2, a=0.7, b=0.0)
        p.move()
    assert shares(other) == shares(one)
    assert mean_parameters(other) == pytest.approx(mean_parameters(one), abs=0)


def test_who_is_no_neighbour_any_more_is_forgotten() -> None:
    one = listener(Defence(trust=Trust(rate=1.0)))
    hear(one, 1, a=0.0, b=4.0)
    one.move()
    one.connect(0.6, {"b": Neighbour(0.4, FAMILY.space)}, {})
    assert shares(one) is not None
    assert shares(one).keys() == {"b"}
    one.move()
    assert shares(one)["b"] < 0.1
    one.connect(0.6, {"a": Neighbour(0.2, FAMILY.space), "b": Neighbour(0.2, FAMILY.space)}, {})
    assert list(shares(one)) == ["a", "b"]


def test_a_defence_of_ones_own_is_handed_in() -> None:
    class Deaf:
        """Learns from the own rows alone."""

        shares: ClassVar[dict[str, float]] = {}

        def weigh(self, weights: Weights, *, commit: bool) -> Weights:
            return Weights(1.0, {}, refused=len(weights.heard))

        def resize(self, neighbours: Iterable[Hashable]) -> None: ...

        def state(self) -> dict[str, Any]:
            return {}

        def load(self, state: Any) -> None: ...

    one = Player("p", ExponentialFamilyModel(FAMILY), PlayerSpec(FAMILY, data=OWN), seed=0, index=0, weighting=Deaf())
    one.connect(0.6, {"a": Neighbour(0.4, FAMILY.space)}, {})
    hear(one, 1, a=5.0)
    one.move()
    assert mean_parameters(one) == pytest.approx(FAMILY.mean_statistics(OWN))
    assert one.rejected == {"screened": 1}


def test_only_shared_variables_are_compared() -> None:
    x, c = Variable("x", "real"), Variable("c", "categorical", categories=3)
    both, only = Space((c, x)), Space((c,))
    rng = np.random.default_rng(0)
    own = both.batch({"c": rng.integers(0, 3, 100), "x": rng.normal(50.0, 5.0, 100)})
    guard = guard_of(Defence(screen=Screen()), own, "ab")

    def refused(sender: str, batch: Batch) -> int:
        return weigh(guard, Weights(0.5, {sender: (0.5, [Received(1, batch, 0)])})).refused

    assert refused("a", only.batch({"c": rng.integers(0, 3, 100)})) == 0
    assert refused("b", both.batch({"c": rng.integers(0, 3, 100), "x": rng.normal(80.0, 5.0, 100)})) == 1


def test_labels_that_are_missing_are_seen() -> None:
    family: Any = Categorical(4)
    own = family.sample(family.reference, 100, np.random.default_rng(0))
    guard = guard_of(Defence(screen=Screen()), own, "a")
    one_class = family.space.batch({family.space.names[0]: np.zeros_like(own[family.space.names[0]])})
    assert weigh(guard, Weights(0.5, {"a": (0.5, [Received(1, one_class, 0)])})).refused == 1


class Deaf:
    """A defence of one's own: learns from the private rows alone."""

    compares = False

    def __init__(self, parts: Any, *, seed: int, index: int) -> None:
        self.shares: dict[Any, float] = {}

    def weigh(self, weights: Weights, *, commit: bool) -> Weights:
        return Weights(weights.own, {})

    def resize(self, neighbours: Any) -> None:
        pass

    def state(self) -> dict[str, Any]:
        return {}

    def load(self, state: Any) -> None:
        pass


@pytest.mark.parametrize("runner", ["rounds", "virtual"])
def test_a_defence_of_ones_own_plays(runner: str) -> None:
    graph = attach_alpha(generate_graph("ring", n=3), 0.4)
    data = {k: rows(float(k), k, 40) for k in range(3)}
    specs = {k: PlayerSpec(family=FAMILY, data=data[k], defence=Deaf if k == 0 else None) for k in range(3)}
    outcome = play(Game(graph, specs), runner, seed=1, moves=10, keep_states=True)
    np.testing.assert_allclose(outcome.states[0]["model"]["mean"], FAMILY.mean_statistics(data[0]))
    assert not np.allclose(outcome.states[1]["model"]["mean"], FAMILY.mean_statistics(data[1]))


def test_honest_stratified_messages_are_screened_out_no_more_often_and_trusted_no_less() -> None:
    rng, trials, level = np.random.default_rng(0), 200, 0.1
    tests = {
        name: [
            energy_test(rng.normal(size=(20, 2)), source.normal(size=(20, 2)), permutations=9, rng=rng)
            for _ in range(trials)
        ]
        for name, source in (("independent", rng), ("stratified", Stratified(rng)))
    }
    rejected = np.mean([test.p_value is not None and test.p_value <= level for test in tests["stratified"]])
    assert rejected <= level + 3 * np.sqrt(level * (1 - level) / trials)
    independent, stratified = (np.array([test.coefficient for test in found]) for found in tests.values())
    assert independent.mean() - stratified.mean() > 3 * np.sqrt((independent.var() + stratified.var()) / trials)
