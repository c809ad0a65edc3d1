"""The names, arguments, members, commands, flags and keys in the manual of the last release still exist."""

import json

import networkx as nx
import pytest

from nashgossip.topology import attach_alpha, failing_edges

from .last_release import LAST, is_exempt
from .surface import described, found, surface

PROMISED = json.loads((LAST / "surface.json").read_text("utf-8"))


def test_public_names_are_used_as_before():
    broken = [line for name, old in PROMISED["names"].items() for line in breaks(name, old)]
    assert [line for line in broken if not is_exempt(line)] == []


def test_commands_flags_and_keys_are_accepted():
    missing = settings_of(PROMISED) - settings_of(surface())
    assert {setting for setting in missing if not is_exempt(setting)} == set()


@pytest.mark.parametrize(
    ("option", "graphs", "first"), [("one_way", 23, 0.7439254), ("keep_self_weight", 11, 1.2986114)]
)
def test_a_seed_gives_the_same_failures_of_edges(option, graphs, first):
    """A stored run rebuilds its graphs from their seed."""
    ring = attach_alpha(nx.cycle_graph(8), 0.3)
    failing = failing_edges(ring, failure_rate=0.1, repair_rate=0.3, until=10, seed=2, **{option: True})
    assert len(failing) == graphs
    assert failing.times[1] == pytest.approx(first)


def test_a_break_is_detected():
    assert list(refused("game runner= * seed=", "game runner= * seed= more=")) == []
    assert list(refused("game speed=", "game")) == ["(speed=)"]
    assert list(refused("game", "game seed")) == ["(seed) is required"]
    assert list(refused("a b", "b a")) == ["(b) has moved", "(a) has moved"]
    assert list(breaks("nashgossip.games.no_such_name", {})) == ["games.no_such_name"]
    assert list(breaks("nashgossip.Game", {"members": {"colour": None}})) == ["Game.colour"]
    assert not is_exempt("runners.Run.summary")


def settings_of(recorded):
    """Returns the commands, their flags, and the keys of experiments and studies."""
    flags = {f"{command} {flag}" for command, flags in recorded["commands"].items() for flag in flags}
    return {*recorded["commands"], *flags, *recorded["keys"], *(f"study: {key}" for key in recorded["study_keys"])}


def breaks(name, old):
    """Yields what a program could do with a name as it is described in `old`, and can no longer do."""
    title = name.removeprefix("nashgossip.")
    try:
        today = described(found(name))
    except ImportError, AttributeError:
        yield title
        return
    yield from (title + call for call in refused(old.get("arguments"), today.get("arguments")))
    for member, arguments in old.get("members", {}).items():
        if member not in today.get("members", {}):
            yield f"{title}.{member}"
        else:
            yield from (f"{title}.{member}{call}" for call in refused(arguments, today["members"][member]))


def refused(old, today):
    """Yields the arguments with which a call by the `old` signature fails today."""
    if old is None or today is None:
        return
    old, today = parsed(old), parsed(today)
    takes_any = any(name.startswith("**") for name in today)
    for name in old:
        if not name.startswith("*") and name not in today and not takes_any:
            yield f"({name}=)"
    for name, (place, required) in today.items():
        old_place, was_required = old.get(name, (None, False))
        if required and not was_required:
            yield f"({name}) is required"
        if old_place is not None and place != old_place:
            yield f"({name}) has moved"


def parsed(arguments):
    """Name → its place among those given by position, None for the others, and whether it is required."""
    found, place = {}, 0
    for word in arguments.split():
        if word.startswith("*"):
            place = None
            found[word] = (None, False)
        else:
            found[word.removesuffix("=")] = (place, not word.endswith("="))
            place = None if place is None else place + 1
    return found
