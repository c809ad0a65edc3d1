"""The frame `messages` says who used which message, when it was sent, and how stale it was."""

import numpy as np
import pytest

from .games import NETWORK, clinics, gaussians


def test_in_rounds_each_move_uses_the_fresh_message_of_each_neighbour():
    used = clinics().finish().frame("messages")
    assert len(used) == 6 * 4 * 2
    assert set(used.query("player == 'Oslo'")["sender"]) == {"Bern", "Riga"}
    assert (used["message"] == used["move"] - 1).all()
    assert (used["sent"] == used["sender_move"]).all()
    assert (used[["age", "staleness"]] == [1, 0]).all(axis=None)


@pytest.mark.parametrize("style", ["push", "pull"])
@pytest.mark.parametrize(("read_at", "age"), [("start", 6.0), ("end", 4.0)])
def test_a_constant_latency_gives_a_known_age(style, read_at, age):
    settings = {"network.compute": "2 s", "network.latency": "2.5 s", "network.read_at": read_at, "gossip.style": style}
    used = gaussians(settings).finish().frame("messages")
    assert len(used) >= 12 * (12 - 4)
    assert (used["used"] == 2 * used["move"]).all()
    assert set(used["age"]) == {age if style == "push" else age - 0.5}  # A request takes 2.5 s too.
    assert set(used["staleness"]) == {age // 2 - 1}
    assert (used["sender_move"] == used["sent"] // 2).all()


NOTES = []


def stamps(context):
    """Writes the sender's move into the ages."""
    return context.rows.replace(age=np.full(len(context.rows), 30.0 + context.move))


def notes(context):
    NOTES.append((context.player, context.sender, round(float(context.rows["age"][0]) - 30), context.move))
    return context.rows


@pytest.mark.parametrize(
    "settings", [{}, {"gossip.memory": 3}, {"gossip.memory": "accumulate"}, {"changes.kind": "one-peer-exponential"}]
)
def test_the_frame_lists_the_messages_that_the_players_have_read(settings):
    NOTES.clear()
    run = clinics(NETWORK | settings | {"gossip.send": stamps, "gossip.receive": notes, "play.measure": 0}).finish()
    used = run.frame("messages")
    first_uses = used.groupby(["player", "sender", "sender_move"])["move"].min().reset_index()
    moves = run.frame("players").groupby("player")["moves"].max()
    in_moves = {note for note in NOTES if note[3] <= moves[note[0]]}  # The evaluation reads the last ones too.
    assert set(first_uses.itertuples(index=False, name=None)) == in_moves
    assert (used["age"] > 0).all()
