"""Attacks, defences and verifiers accept the forms of every other plug-in, and those of released versions."""

import sys

import pytest

from nashgossip.runners import build_game, load_experiment, rounds
from nashgossip.topology._support import names

MODULE = """
from nashgossip.agents.weighting.guard import Guard
from nashgossip.games import Defence

def silent(context, after):
    return context.honest() if context.move < after else None

def make_silent(after):
    return lambda context: silent(context, after)

class Silent:
    def __init__(self, **options):
        self.after = options["after"]

    def __call__(self, context):
        return silent(context, self.after)

def clipping(parts, seed, index, most):
    return Guard(Defence(clip=most), parts, seed=seed, index=index)

def near(rows, model, point):
    return -((rows["x"] - point) ** 2).sum(axis=1)
"""


@pytest.fixture(autouse=True)
def _module(tmp_path, monkeypatch):
    (tmp_path / "own_parts.py").write_text(MODULE)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(names, "_TRUSTED", {"own_parts"})
    yield
    sys.modules.pop("own_parts", None)


def game(setting):
    return build_game(load_experiment("ring", ["topology.arguments.n=4", setting]))


def played(setting):
    *_, last = rounds(game(setting), moves=4, seed=0)
    return [player.mean.tolist() for player in last.players]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("own", "built_in"),
    [
        *(
            (f"conduct.players.1={{kind: 'own_parts:{name}', after: 2}}", "conduct.players.1={kind: mute, after: 2}")
            for name in ("silent", "make_silent", "Silent")
        ),
        ("defence={kind: 'own_parts:clipping', options: {most: 0.1}}", "defence.clip=0.1"),
        ("verifier={kind: 'own_parts:near', options: {point: 1}}", "verifier={kind: near, options: {point: 1}}"),
    ],
)
def test_own_part_plays_like_the_built_in_one(own, built_in):
    assert played(own) == played(built_in) != played("seed=0")


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("conduct.players.1={kind: 'own_parts:silent', aftr: 2}", "conduct.players.1 'aftr'; did you mean 'after'"),
        ("defence={kind: 'own_parts:clipping', options: {mots: 1}}", "defence.options 'mots'; did you mean 'most'"),
        ("verifier={kind: 'own_parts:near', options: {pont: 1}}", "verifier.options 'pont'; did you mean 'point'"),
    ],
)
def test_misspelt_option_is_refused_before_play(setting, message):
    with pytest.raises(ValueError, match=f"unknown option of {message}"):
        game(setting)


def test_attack_factory_without_a_required_option_is_refused_before_play():
    with pytest.raises(ValueError, match="conduct.players.1 has options that cannot be used: .*'after'"):
        game("conduct.players.1={kind: 'own_parts:make_silent'}")
