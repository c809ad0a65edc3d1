"""A run counts the private rows that a function on messages returns."""

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip import read_run, run_data
from nashgossip.agents.exchange.rows.functions import MessageFunctionWarning
from nashgossip.agents.exchange.rows.private_rows import PrivateRows, marked
from nashgossip.games import Batch, Rows, Space, Variable
from nashgossip.games.metadata.texts import text_variable
from nashgossip.runners import Virtual, play
from nashgossip.runners.cli.main import app

from .test_functions import SETTINGS, gaussians, table

TEXTS = Space((text_variable(20),)).empty()


def bits(n, width, seed):
    values = np.random.default_rng(seed).integers(2, size=(n, width))
    return Space((Variable("x", "binary", (width,)),)).batch({"x": values})


@pytest.mark.parametrize("width", [2, 8, 14])
def test_discrete_rows_neither_hide_private_ones_nor_pass_for_them(width):
    private, given = [bits(100, width, 0)], bits(300, width, 1)
    assert not PrivateRows().find(private, given, given.select([0, 1, 2] * 200))
    assert not PrivateRows().find(private, given, given.replace(x=1 - given["x"]))
    assert not PrivateRows().find(private, given, bits(3000, width, 2))
    assert PrivateRows().find(private, given, Batch.concatenate([given, marked(private)[0].select([3, 3, 5])])) == 2


def test_a_text_that_is_built_anew_counts_once_beside_common_ones():
    private = [TEXTS.replace(text=["OK", "OK", "Yes", "account 4093"])]
    given = TEXTS.replace(text=["OK", "Yes", *map(str, range(100))])
    rows = PrivateRows()
    returned = given.replace(text=[*given.texts(), "OK", "Yes", "account 4093"])
    assert [rows.find(private, given, returned) for _ in range(2)] == [1, 0]


def with_private(context):
    return Batch.concatenate([context.rows, context.private.restrict(context.rows.space)])


@pytest.mark.parametrize("key", ["send", "receive"])
@pytest.mark.parametrize("engine", ["rounds", Virtual()], ids=["rounds", "virtual"])
def test_the_outcome_counts_the_different_rows_of_all_moves(key, engine):
    with pytest.warns(MessageFunctionWarning, match=f"gossip.{key} has put 6 of"):
        outcome = play(gaussians(10, **{key: with_private}), engine, moves=3)
    assert outcome.diagnosis.signatures[0].players == (0, 1, 2)


def by_move(context):
    row = context.private.restrict(context.rows.space).select([int(context.move == 1)])
    return Rows.concatenate([context.rows, row])


RAY = {"play.runner": "ray", "play.workers": 1}
ENGINES = [
    {},
    RAY | {"play.mode": "synchronous"},
    RAY | {"play.mode": "asynchronous"},
    RAY | {"play.clock": "simulated"},
]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("engine", ENGINES, ids=["rounds", "synchronous", "asynchronous", "simulated"])
def test_the_stored_count_survives_a_resume(tmp_path, engine):
    settings = SETTINGS | engine | {"gossip.send": by_move, "play.samples": 50, "play.measure": 50}
    with pytest.warns(MessageFunctionWarning, match="put 4 of"):
        run_data(table(), label="kind", player="site", settings=settings, out=tmp_path / "run")
    resumed = CliRunner().invoke(app, ["resume", str(tmp_path / "run"), "--moves", "4"])
    assert "put 4 of" in " ".join(resumed.output.split())
    assert "put 4 of" in read_run(tmp_path / "run").diagnosis["signatures"][0]["sentence"]
