"""The mailbox: the newest message wins whatever the order, and every message is accounted for."""

import itertools
import json
import threading
from typing import Any

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from nashgossip.agents.mailbox import Mailbox, Received
from nashgossip.games import Memory, Space, Variable

PROPERTY = settings(max_examples=60)
SPACE = Space((Variable("x", "real"), Variable("k", "count")))
SENDERS = ("a", "b", "c")
DELIVERIES = st.lists(st.tuples(st.sampled_from(SENDERS), st.integers(0, 6)), max_size=25)


def message(sender: str, sequence: int, arrived: int = 0) -> Received:
    """The message that `sender` wrote under this number: its rows follow from both."""
    x = [SENDERS.index(sender) + sequence / 10]
    return Received(sequence, SPACE.batch({"x": x, "k": [sequence]}), arrived)


def filled(deliveries: list[tuple[str, int]]) -> Mailbox:
    mailbox = Mailbox(SENDERS)
    for sender, sequence in deliveries:
        mailbox.put(sender, message(sender, sequence))
    return mailbox


def held(mailbox: Mailbox) -> dict[Any, tuple[int, float]]:
    return {sender: (found[0].sequence, float(found[0].batch["x"][0])) for sender, found in mailbox.read().items()}


# --- order and repetition ------------------------------------------------------------------------------------


@given(data=st.data(), deliveries=DELIVERIES)
@PROPERTY
def test_any_order_and_repetition_gives_the_same_messages(
    data: st.DataObject, deliveries: list[tuple[str, int]]
) -> None:
    repeated = deliveries + data.draw(st.lists(st.sampled_from(deliveries), max_size=10) if deliveries else st.just([]))
    shuffled = data.draw(st.permutations(repeated))
    assert held(filled(shuffled)) == held(filled(deliveries))


@given(deliveries=DELIVERIES)
@PROPERTY
def test_the_newest_message_of_each_neighbour_is_held(deliveries: list[tuple[str, int]]) -> None:
    newest: dict[str, int] = {}
    for sender, sequence in deliveries:
        newest[sender] = max(sequence, newest.get(sender, -1))
    expected = {s: (newest[s], float(message(s, newest[s]).batch["x"][0])) for s in SENDERS if s in newest}
    assert held(filled(deliveries)) == expected


@given(deliveries=DELIVERIES)
@PROPERTY
def test_messages_are_read_in_the_order_of_neighbours(deliveries: list[tuple[str, int]]) -> None:
    read = list(filled(deliveries).read())
    assert read == [s for s in SENDERS if s in read]


# --- counts --------------------------------------------------------------------------------------------------


@given(deliveries=DELIVERIES)
@PROPERTY
def test_every_delivery_is_counted_once(deliveries: list[tuple[str, int]]) -> None:
    mailbox = Mailbox(SENDERS)
    taken = [mailbox.put(sender, message(sender, sequence)) for sender, sequence in deliveries]
    counts = mailbox.counts
    assert counts["accepted"] == sum(taken)
    assert counts["accepted"] + counts["duplicate"] + counts["outdated"] == len(deliveries)
    # Nothing was read: of the messages accepted from a neighbour, all but the one held were pushed out.
    assert counts["replaced"] == counts["accepted"] - len({sender for sender, _ in deliveries})


def test_counts_tell_what_became_of_messages() -> None:
    mailbox = Mailbox(SENDERS)
    assert mailbox.put("a", message("a", 2))
    assert not mailbox.put("a", message("a", 2))
    assert not mailbox.put("a", message("a", 1))
    assert mailbox.put("a", message("a", 5))
    assert mailbox.put("b", message("b", 0))
    assert mailbox.counts == {"accepted": 3, "duplicate": 1, "outdated": 1, "replaced": 1}


def test_a_message_that_a_move_has_used_is_not_counted_as_replaced() -> None:
    mailbox = Mailbox(SENDERS)
    mailbox.put("a", message("a", 0))
    mailbox.read(commit=True)
    mailbox.put("a", message("a", 1))
    assert mailbox.counts["replaced"] == 0
    mailbox.put("a", message("a", 2))
    assert mailbox.counts["replaced"] == 1


def test_messages_stay_for_the_next_read() -> None:
    mailbox = filled([("a", 1), ("c", 4)])
    assert held(mailbox) == held(mailbox)


def test_a_stranger_has_no_box() -> None:
    mailbox = Mailbox(SENDERS)
    assert mailbox.put("stranger", message("a", 0)) is False  # nor one who left while its message was being checked
    assert mailbox.counts["accepted"] == 0
    assert "stranger" not in mailbox.read()


# --- staleness -----------------------------------------------------------------------------------------------


def test_staleness_is_the_mean_age_of_the_messages_held() -> None:
    mailbox = Mailbox(SENDERS)
    assert mailbox.mean_ages(9)[0] == 0.0
    mailbox.put("a", message("a", 0, arrived=4))
    mailbox.put("b", message("b", 0, arrived=7))
    assert mailbox.mean_ages(9)[0] == (5 + 2) / 2
    mailbox.put("a", message("a", 1, arrived=9))
    assert mailbox.mean_ages(9)[0] == (0 + 2) / 2


# --- state ---------------------------------------------------------------------------------------------------


def through_json(mailbox: Mailbox) -> dict[str, Any]:
    """The state as a checkpoint keeps it: JSON, and arrays apart."""
    arrays: list[np.ndarray] = []

    def flat(leaf: Any) -> Any:
        arrays.append(leaf)
        return {"array": len(arrays) - 1}

    text = json.dumps(mailbox.state(), default=flat)
    state: dict[str, Any] = json.loads(text, object_hook=lambda d: arrays[d["array"]] if set(d) == {"array"} else d)
    return state


@given(before=DELIVERIES, between=DELIVERIES, after=DELIVERIES)
@PROPERTY
def test_a_restored_mailbox_goes_on_like_the_one_it_was_saved_from(
    before: list[tuple[str, int]], between: list[tuple[str, int]], after: list[tuple[str, int]]
) -> None:
    mailbox = filled(before)
    mailbox.read(commit=True)
    for sender, sequence in between:
        mailbox.put(sender, message(sender, sequence, arrived=1))
    restored = Mailbox(SENDERS)
    restored.load(through_json(mailbox), [SPACE] * 3)
    for each in (mailbox, restored):
        for sender, sequence in after:
            each.put(sender, message(sender, sequence, arrived=2))
    assert restored.counts == mailbox.counts
    assert restored.mean_ages(3)[0] == mailbox.mean_ages(3)[0]
    assert held(restored) == held(mailbox)


def test_loading_replaces_what_was_there() -> None:
    mailbox = filled([("a", 6), ("b", 6)])
    mailbox.load(filled([("a", 1)]).state(), [SPACE] * 3)
    assert held(mailbox) == held(filled([("a", 1)]))
    assert mailbox.counts == {"accepted": 1, "duplicate": 0, "outdated": 0, "replaced": 0}


def test_a_state_is_a_copy() -> None:
    mailbox = filled([("a", 1)])
    state = mailbox.state()
    mailbox.put("a", message("a", 2))
    assert state["counts"]["accepted"] == 1
    assert [s[0]["sequence"] if s else None for s in state["received"]] == [1, None, None]


# --- threads -------------------------------------------------------------------------------------------------


def test_messages_may_arrive_from_another_thread_while_others_are_read() -> None:
    mailbox = Mailbox(SENDERS)
    last = 1000
    received = {s: [message(s, n) for n in range(last + 1)] for s in SENDERS}
    done = threading.Event()

    def post() -> None:
        for n in range(last + 1):
            for sender in SENDERS:
                mailbox.put(sender, received[sender][n])
        done.set()

    poster = threading.Thread(target=post)
    seen: list[dict[Any, int]] = []
    poster.start()
    while not done.is_set():
        seen.append({sender: found[0].sequence for sender, found in mailbox.read().items()})
        mailbox.mean_ages(0)[0]
        mailbox.state()
    poster.join(timeout=300)
    assert not poster.is_alive()
    for earlier, later in itertools.pairwise(seen):
        assert all(later[sender] >= sequence for sender, sequence in earlier.items())
    assert {s: found[0].sequence for s, found in mailbox.read().items()} == dict.fromkeys(SENDERS, last)
    assert mailbox.counts["accepted"] == len(SENDERS) * (last + 1)
    # A message is replaced unread, or read by at least one of the reads, or still there unread.
    assert mailbox.counts["replaced"] <= mailbox.counts["accepted"] - len(SENDERS)


@pytest.mark.slow
@PROPERTY
@given(
    st.lists(st.tuples(st.sets(st.sampled_from(SENDERS)), st.sampled_from(SENDERS), st.booleans()), max_size=25),
    st.sampled_from([Memory(window=1), Memory(window=3), Memory(budget=2), Memory()]),
)
def test_retained_messages_are_those_of_a_fixed_graph_and_no_move_sees_them(steps: Any, memory: Memory) -> None:
    def numbers(mailbox: Mailbox, *, commit: bool = False) -> dict[Any, list[int]]:
        return {sender: [one.sequence for one in held] for sender, held in mailbox.read(commit=commit).items()}

    fixed = Mailbox(SENDERS, memory)
    plain = Mailbox(SENDERS, memory)
    retaining = Mailbox(SENDERS, memory, retains=True)
    for sequence, (former, sender, moves) in enumerate(steps):
        senders = sorted({*SENDERS} - former), sorted(former)
        fixed.put(sender, message(sender, sequence))
        for mailbox in (plain, retaining):
            mailbox.resize(*senders)
            mailbox.put(sender, message(sender, sequence))
        assert numbers(retaining, commit=moves) == numbers(plain, commit=moves)
        state = retaining.state()
        retaining = Mailbox((), memory, retains=True)
        retaining.resize(*senders)
        retaining.load(state, [SPACE] * len(SENDERS))
        assert numbers(retaining.with_retained()) == numbers(fixed)
    retaining.resize(())
    assert "retained" not in retaining.state()
