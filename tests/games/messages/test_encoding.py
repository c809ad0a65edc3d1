"""The compact format of messages: round trips, sizes and invalid payloads."""

import struct
import tracemalloc
from typing import Any, get_args

import numpy as np
import pytest

from nashgossip.games import Batch, BatchError, Gossip, Space, Variable
from nashgossip.games.messages.encoding import Encoding, message_bytes, pack_rows, packed_bytes, unpack_rows
from nashgossip.games.messages.rounding import round_rows

COMPACT = get_args(Encoding)[1:]
SPACE = Space(
    (
        Variable("a", "real", low=-0.1, high=0.1),
        Variable("b", "binary"),
        Variable("c", "categorical", categories=3),
        Variable("n", "count"),
    )
)
ROWS = SPACE.batch({"a": [0.0], "b": [1], "c": [2], "n": [2**40]})
GOOD = pack_rows(ROWS, "compact-16").tobytes()  # header 0-9, a 10-11, c 12, n 13-20, b 21


def random_batch(rng: np.random.Generator) -> Batch:
    """Returns rows over random variables. Some values lie on the bounds."""
    rows, variables, arrays = int(rng.integers(1, 12)), list[Variable](), {}
    for name in rng.permutation(list("abcde"))[: rng.integers(1, 6)].tolist():
        kind: Any = rng.choice(["binary", "categorical", "count", "real"]).item()
        shape = tuple(rng.integers(1, 4, rng.integers(3)).tolist())
        details: dict[str, Any] = {}
        values: Any
        if kind == "real":
            scale = 10.0 ** rng.uniform(-9, 4)
            details = [{}, {"low": -scale}, {"low": scale / 3, "high": scale}][rng.integers(3)]
            values = np.clip(rng.normal(0, scale, (rows, *shape)), details.get("low", -6e4), details.get("high", 6e4))
        else:
            most = {"binary": 1, "categorical": 2 ** int(rng.integers(20)), "count": 2 ** int(rng.integers(63))}[kind]
            details = {"categories": most + 1} if kind == "categorical" else {}
            values = np.minimum(rng.integers(most + most // 2 + 1, size=(rows, *shape)), most)
        variables.append(Variable(name, kind, shape, **details))
        arrays[name] = values
    return Space(tuple(variables)).batch(arrays)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("encoding", COMPACT)
def test_random_rows_survive_the_round_trip(encoding: Encoding) -> None:
    rng = np.random.default_rng(0)
    for _ in range(100):
        original = random_batch(rng)
        rows = round_rows(original, encoding, rng)
        assert encoding != "compact" or rows is original
        assert round_rows(rows, encoding, rng) == rows
        payload, reordered = pack_rows(rows, encoding), Space(rows.space.variables[::-1])
        assert unpack_rows(payload, reordered, len(rows)) == rows.restrict(reordered)
        counts = [int(rows[v.name].max()) for v in rows.space if v.kind == "count"] or [0]
        least, most = (message_bytes(rows.space, len(rows), encoding, largest_count=f(counts)) for f in (min, max))
        assert least <= payload.nbytes == packed_bytes(rows, encoding) <= most


@pytest.mark.slow
@pytest.mark.filterwarnings("error")
def test_corrupted_payloads_are_rejected_or_give_valid_rows() -> None:
    rng, outcomes = np.random.default_rng(1), set()
    for _ in range(100):
        encoding = COMPACT[rng.integers(3)]
        rows = round_rows(random_batch(rng), encoding, rng)
        for _ in range(10):
            payload = pack_rows(rows, encoding).copy()
            start = rng.integers(len(payload))
            payload[start : start + rng.integers(1, 9)] = rng.choice([0, 255, rng.integers(256)])
            if resized := rng.random() < 0.2:
                payload = np.resize(payload, len(payload) + rng.choice([-5, -1, 1, 5]))
            try:
                found = unpack_rows(payload, rows.space, 11)
            except BatchError as error:
                outcomes.add(error.reason)
            else:
                outcomes.add("accepted")
                assert resized or len(found) == len(rows) or all(v.kind == "binary" for v in rows.space)
                assert rows.space.batch(found.arrays) == found
    assert outcomes == {"accepted", "type", "space", "size", "range", "finite"}


def changed(place: int, data: bytes) -> Any:
    return np.frombuffer(GOOD[:place] + data + GOOD[place + len(data) :], np.uint8)


@pytest.mark.parametrize(
    ("payload", "reason", "text"),
    [
        (GOOD, "type", "not a vector of bytes"),
        (changed(0, b"").astype(np.int8), "type", "not a vector of bytes"),
        (changed(0, b"")[None], "type", "not a vector of bytes"),
        (np.ma.array(changed(0, b"")), "type", "not a vector of bytes"),
        (changed(0, b"")[:9], "size", "received 9 bytes, expected a header of 10"),
        (changed(0, b"\3"), "type", "unknown size"),
        (changed(9, b"\0"), "type", "unknown size"),
        (changed(1, b"\0"), "size", "received 0 rows, expected 1 to 5"),
        (changed(1, b"\6"), "size", "received 6 rows, expected 1 to 5"),
        (changed(22, b"\0"), "size", "received 23 bytes, expected 22 for 1 rows"),
        (changed(5, b"\0\0"), "space", "received variables other than a, b, c, n"),
        (changed(10, struct.pack("<e", np.inf)), "finite", "NaN or an infinity"),
        (changed(10, struct.pack("<e", 0.1001)), "range", "above 0.1"),  # the float after the one that stands for 0.1
        (changed(12, b"\3"), "range", "holds 3, above 2"),
        (changed(20, b"\x80"), "range", "above 9223372036854775807"),
        (changed(21, b"\x81"), "range", "bits after the last value"),
    ],
)
def test_each_defect_has_its_reason(payload: Any, reason: str, text: str) -> None:
    assert unpack_rows(changed(0, b""), SPACE, 5) == ROWS
    with pytest.raises(BatchError, match=text) as caught:
        unpack_rows(payload, SPACE, 5)
    assert caught.value.reason == reason


def test_a_huge_payload_is_rejected_without_being_copied() -> None:
    payload = np.zeros(10**7, np.uint8)
    payload[: len(GOOD)] = changed(0, b"")
    tracemalloc.start()
    try:
        with pytest.raises(BatchError, match="received 10000000 bytes"):
            unpack_rows(payload, SPACE, 100_000)
        assert tracemalloc.get_traced_memory()[1] < 10**6
    finally:
        tracemalloc.stop()


def test_packing_refuses_rows_that_were_not_rounded() -> None:
    with pytest.raises(ValueError, match=r"'a' holds 0\.01, expected values rounded to float16"):
        pack_rows(SPACE.batch({**ROWS.arrays, "a": [0.01]}), "compact-16")


def test_an_unknown_encoding_is_refused() -> None:
    with pytest.raises(ValueError, match="unknown gossip encoding 'zip'"):
        Gossip(encoding="zip")  # type: ignore[arg-type]
