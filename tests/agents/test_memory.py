"""What a listener keeps: everything, a window or a budget of rows, and only what its verifier lets pass."""

from typing import Any

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from nashgossip.agents import Message, ModelError, Player
from nashgossip.agents.edges import Neighbour
from nashgossip.agents.mailbox import Mailbox, Received
from nashgossip.games import Gaussian, Gossip, Memory, PlayerSpec, Space, Variable, Verifier
from nashgossip.games.adversaries import Near

SPACE = Space((Variable("x", "real"),))
ROWS = 5


def message(number: int) -> Received:
    """Rows that tell which message they are from: 10 · number, 10 · number + 1, …"""
    return Received(number, SPACE.batch({"x": 10.0 * number + np.arange(ROWS)}), 0)


def kept(memory: Memory, numbers: Any, seed: int = 0) -> list[float]:
    mailbox = Mailbox("a", memory, (seed, 0, 0))
    for number in numbers:
        mailbox.put("a", message(number))
    return sorted(float(x) for one in mailbox.read().get("a", ()) for x in one.batch["x"])


@given(order=st.permutations(range(6)), again=st.lists(st.integers(0, 5), max_size=4), budget=st.integers(ROWS, 40))
@settings(max_examples=30)
def test_a_budget_holds_the_same_rows_whatever_their_order(order: list[int], again: list[int], budget: int) -> None:
    found = kept(Memory(budget=budget), [*order, *again])
    assert len(found) == min(budget, 6 * ROWS)
    assert found == kept(Memory(budget=budget), range(6))


@pytest.mark.slow
def test_a_budget_is_an_even_sample_of_all_that_was_heard() -> None:
    counts = np.zeros(100)
    for seed in range(400):
        counts[np.array(kept(Memory(budget=12), range(10), seed), int)] += 1
    heard = counts.reshape(10, 10)[:, :ROWS]
    share = 12 / (10 * ROWS)
    error = np.sqrt(400 * share * (1 - share) / ROWS)  # of the mean over the rows of one message
    assert abs(heard.mean(axis=1) - 400 * share).max() < 4 * error


def test_everything_is_kept_without_a_window() -> None:
    assert len(kept(Memory(), range(30))) == 30 * ROWS
    assert kept(Memory(window=2), range(30)) == [280.0, 281.0, 282.0, 283.0, 284.0, 290.0, 291.0, 292.0, 293.0, 294.0]


def test_a_budget_goes_on_from_its_state() -> None:
    first, second = (Mailbox("a", Memory(budget=7), (1, 0, 0)) for _ in range(2))
    for number in range(4):
        first.put("a", message(number))
    second.load(first.state(), [SPACE])
    for mailbox in (first, second):
        mailbox.put("a", message(9))
    assert first.read()["a"][0].batch == second.read()["a"][0].batch
    assert first.state()["received"][0][0]["sequence"] == second.state()["received"][0][0]["sequence"]


def listener(**spec: Any) -> Player:
    family = Gaussian((1,))
    made = PlayerSpec(family, data=np.zeros((4, 1)), **spec)
    from nashgossip.agents.parts import model_of

    player = Player("me", model_of(made), made, seed=0, index=0)
    player.connect(0.5, {"a": Neighbour(0.5, family.space)}, {})
    player.open()
    return player


def tell(player: Player, number: int, *values: float) -> None:
    content = {"x": np.array(values).reshape(-1, 1)}
    assert player.receive(Message.received("a", number, content)) is None


def test_every_row_of_a_neighbour_counts_alike() -> None:
    player = listener(gossip=Gossip(memory="accumulate"))
    tell(player, 0, 1.0, 1.0, 1.0)
    tell(player, 1, 5.0)
    player.move()
    assert player.model.mean_parameters == pytest.approx([0.5 * 2.0])  # type: ignore[attr-defined]


def test_a_verifier_drops_rows_once_and_counts_them() -> None:
    player = listener(verifier=Verifier(Near(point=3.0), keep=0.5), gossip=Gossip(memory=2))
    tell(player, 0, 1.0, 2.0, 3.0, 9.0)
    player.move()
    assert player.model.mean_parameters == pytest.approx([0.5 * 2.5])  # type: ignore[attr-defined]
    player.move()
    assert (player.mailbox.counts["passed"], player.mailbox.counts["failed"]) == (2, 2)


def test_a_verifier_that_rejects_everything_leaves_the_player_alone() -> None:
    player = listener(verifier=Verifier(Near(point=0.0), least=-1.0))
    tell(player, 0, 5.0, 6.0)
    player.move()
    assert player.model.mean_parameters == pytest.approx([0.0])  # type: ignore[attr-defined]
    assert player.rejected["verifier"] == 1


def test_a_score_that_is_none_fails_by_name() -> None:
    player = listener(verifier=Verifier(lambda rows, model: np.zeros(1)))
    tell(player, 0, 5.0, 6.0)
    with pytest.raises(ModelError, match="verifier raised ValueError: a verifier scored 2 rows by shape"):
        player.move()


@pytest.mark.parametrize("memory", ["forever", 0, 1.5, True])
def test_a_memory_that_means_nothing_is_refused(memory: Any) -> None:
    with pytest.raises(ValueError, match="memory"):
        Gossip(memory=memory)
    with pytest.raises(ValueError, match="expected one of them"):
        Memory(window=2, budget=3)


def test_a_message_that_comes_while_others_are_verified_does_not_push_them_out() -> None:
    """As in a player who learns in one thread while messages arrive in another."""
    mailbox = Mailbox("a")
    mailbox.put("a", message(0))

    def keep(sender: Any, received: Any) -> Any:
        mailbox.put("a", message(1))
        return received.select(received.batch["x"] < 2)

    found, emptied = mailbox.kept(keep, commit=True)
    assert found["a"][0].batch["x"].tolist() == [0.0, 1.0]
    assert emptied == 0
    assert mailbox.read()["a"][0].sequence == 1


def test_an_observer_sees_what_passes_without_changing_it() -> None:
    player = listener(verifier=Verifier(Near(point=3.0), keep=0.5))
    tell(player, 0, 1.0, 2.0, 3.0, 9.0)
    assert [len(source.batch) for source in player.mixture()] == [4, 2]
    assert "passed" not in player.mailbox.counts


def test_a_copy_of_a_message_that_is_forgotten_is_recognised() -> None:
    mailbox = Mailbox("a", Memory(budget=ROWS), (0, 0, 0))
    for number in range(20):
        mailbox.put("a", message(number))
    for number in range(20):
        assert not mailbox.put("a", message(number))
    assert mailbox.counts["duplicate"] == 20
