"""Messages that are rounded together equal those that are rounded one by one."""

from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from nashgossip.agents import ModelError
from nashgossip.agents.models.protocol import Request
from nashgossip.agents.packing.rounding import Rounding, rounded_together
from nashgossip.games import Batch, Space, Variable
from nashgossip.games.messages.encoding import Encoding

SPACE = Space(
    (
        Variable("bounded", "real", low=-0.0001, high=1.0001),
        Variable("c", "categorical", categories=3),
        Variable("x", "real", (2, 3)),
        Variable("kept", "real", publish=False),
    )
)
PLAYERS = 7


def message(player: int, rows: int = 5, scale: float = 1.0) -> Batch:
    rng = np.random.default_rng(player)
    x = scale * rng.normal(size=(rows, 2, 3))
    return SPACE.batch({"bounded": rng.random(rows), "c": rng.integers(3, size=rows), "x": x, "kept": rng.random(rows)})


def results(answers: list[Any], encodings: list[Encoding], *, together: bool) -> tuple[list[Any], int]:
    """Returns each player's rows or error with its next random number, and how many were rounded together."""
    roundings = [Rounding(encoding, np.random.default_rng(100 + k)) for k, encoding in enumerate(encodings)]
    model = SimpleNamespace(space=SPACE)
    requests = [Request(k, 1, model, "generate", 5, one.rng, rounding=one) for k, one in enumerate(roundings)]
    found = []
    for request, answer in zip(requests, rounded_together(requests, answers) if together else answers, strict=True):
        try:
            result = None if answer is None else request.checked(answer[0]).digest()
        except ModelError as error:
            result = str(error)
        found.append((result, request.rng.random()))
    return found, sum(request.rounding is None for request in requests)


@pytest.mark.parametrize("cached_bytes", [2**17, 3 * message(0).nbytes])
@pytest.mark.parametrize("encoding", ["compact-16", "compact-32", "compact-8"])
def test_rows_and_streams_equal_those_of_separate_rounding(
    encoding: Encoding, cached_bytes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("nashgossip.agents.packing.rounding._CACHED_BYTES", cached_bytes)
    answers = [(message(k),) for k in range(PLAYERS)]
    found, together = results(answers, [encoding] * PLAYERS, together=True)
    assert found == results(answers, [encoding] * PLAYERS, together=False)[0]
    assert together == 0 if encoding == "compact-8" else together >= PLAYERS - 1


@pytest.mark.parametrize("position", [0, 3])
@pytest.mark.parametrize(
    "odd", [None, (ValueError("broken"),), ("no batch",), (message(0, rows=4),), (message(0, scale=1e9),)]
)
def test_an_odd_answer_does_not_affect_the_others(odd: Any, position: int) -> None:
    answers = [odd if k == position else (message(k),) for k in range(PLAYERS)]
    encodings: list[Encoding] = ["compact-16"] * (PLAYERS - 1) + ["compact-32"]
    assert results(answers, encodings, together=True)[0] == results(answers, encodings, together=False)[0]
