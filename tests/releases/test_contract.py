"""Whatever a released version promised, this one keeps: names, arguments, members, commands, flags and keys."""

import inspect
import json
import warnings

import pytest

from nashgossip.runners._compat.old_keys import renewed_settings
from nashgossip.runners._compat.rule_versions import VERSION_KEYS

from .recorded import HERE, RECORDED, RELEASES
from .surface import described, found, recorded_names, surface, unlisted


def promised(release):
    return json.loads((RECORDED / release / "surface.json").read_text("utf-8"))


def taken_back(release):
    """What later versions take back, with the reason: lines of `name<TAB>reason`, `name` as `breaks` begins a line."""
    file = HERE / "taken-back" / f"{release}.tsv"
    lines = file.read_text("utf-8").splitlines() if file.exists() else []
    return dict(line.split("\t") for line in lines)


def breaks(name, old):
    """What a program that uses an old name as it was described could no longer do."""
    try:
        thing = found(name)
    except (ImportError, AttributeError) as error:
        yield f"{name}: {error}"
        return
    today = described(thing)
    call = thing.__init__ if inspect.isclass(thing) else thing
    yield from (f"{name}{what}" for what in refused(old.get("arguments"), today.get("arguments"), call))
    for member, arguments in old.get("members", {}).items():
        if member not in today.get("members", {}):
            yield f"{name}.{member}: gone"
        elif arguments is not None:
            now = inspect.getattr_static(thing, member, None)
            yield from (f"{name}.{member}{what}" for what in refused(arguments, today["members"][member], now))


def refused(old, today, call):
    """What calls with the old arguments run into."""
    if old is None or today is None:
        return
    old, today = parsed(old), parsed(today)
    also = getattr(call, "old_arguments", set())
    anything = any(name.startswith("**") for name in today)
    for name in old:
        if not name.startswith("*") and name not in today and name not in also and not anything:
            yield f"({name}=): not taken"
    for name, (place, required) in today.items():
        if required and not name.startswith("*") and name not in old and not also:
            yield f"({name}): required now"
        if name in old and old[name][0] is not None and place != old[name][0] and not getattr(call, "converts", False):
            yield f"({name}): was argument {old[name][0]}, is {place}"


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


@pytest.mark.parametrize("release", RELEASES)
def test_old_names_are_used_as_before(release):
    allowed = taken_back(release)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        broken = [line for name, old in recorded_names(RECORDED / release).items() for line in breaks(name, old)]
    unexpected = [line for line in broken if not any(line.startswith(known) for known in allowed)]
    assert unexpected == []
    visible = [name for name in allowed if name != "nashgossip.agents.Guard.weigh("]  # it forwards, without a signature
    assert [name for name in visible if not any(line.startswith(name) for line in broken)] == [], "kept again"


@pytest.mark.parametrize("release", RELEASES)
def test_old_commands_flags_and_keys_are_taken(release):
    old, today = promised(release), surface()
    for command, flags in old["commands"].items():
        assert set(flags) <= set(today["commands"].get(command, ())), command
    assert set(renewed_settings(dict.fromkeys(old["keys"]), warn=False)) - {*today["keys"], *VERSION_KEYS} == set()
    assert set(old["study_keys"]) <= set(today["study_keys"])


def test_new_members_of_unlisted_names_are_recorded():
    actor = "nashgossip.agents.PlayerActor"
    assert actor not in promised("0.7.0")["names"]
    assert "loop_progress" in recorded_names(RECORDED / "0.7.0")[actor]["members"]
    assert "loop_progress" in unlisted([RECORDED / "39448aa"])[actor]["members"]
    assert all((RECORDED / release / "unlisted.json").exists() for release in RELEASES if "." in release)


def test_what_breaks_is_seen():
    plain = {"arguments": "game runner= * seed=", "members": {}}
    from nashgossip.runners import play

    assert list(refused(plain["arguments"], "game runner= * seed= more=", play)) == []
    assert list(refused("game speed=", "game", print)) == ["(speed=): not taken"]
    assert list(refused("game", "game seed", print)) == ["(seed): required now"]
    assert list(refused("a b", "b a", print)) == ["(b): was argument 1, is 0", "(a): was argument 0, is 1"]
    assert next(breaks("nashgossip.games.no_such_name", {})).startswith("nashgossip.games.no_such_name: ")
