"""Checkpoints: what is saved comes back exactly, whole or not at all, and nothing damaged passes for a checkpoint."""

import json
import math
import pickle
import struct
import tempfile
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from hypothesis.extra import numpy as hnp
from safetensors.numpy import load_file, save

from nashgossip.runners import run_path
from nashgossip.runners.storage.checkpoints import CheckpointError, CheckpointStore
from nashgossip.runners.storage.paths import listing

from ...trees import through_a_file

DTYPES = [
    "bool",
    *(f"{sign}int{bits}" for sign in ("", "u") for bits in (8, 16, 32, 64)),
    "float16",
    "float32",
    "float64",
]
TREE: dict[str, Any] = {"mean": np.arange(6.0).reshape(2, 3), "moves": 7, "left": [np.zeros((0, 2)), None, "é"]}

arrays = st.sampled_from(DTYPES).flatmap(
    lambda dtype: hnp.arrays(dtype, hnp.array_shapes(min_dims=0, max_dims=3, min_side=0, max_side=4))
)
leaves = st.none() | st.booleans() | st.integers(-(2**200), 2**200) | st.floats() | st.text() | arrays
keys = st.text().filter(lambda key: key != "$array")
trees = st.recursive(
    leaves, lambda inner: st.lists(inner, max_size=4) | st.dictionaries(keys, inner, max_size=4), max_leaves=12
)


@pytest.fixture
def store(tmp_path: Path) -> CheckpointStore:
    return CheckpointStore(tmp_path, "a")


def same(one: Any, other: Any) -> bool:
    """Equality of type and of every bit, NaN included."""
    if type(one) is not type(other):
        return False
    if isinstance(one, dict):
        return list(one) == list(other) and all(same(one[key], other[key]) for key in one)
    if isinstance(one, list):
        return len(one) == len(other) and all(map(same, one, other, strict=True))
    if isinstance(one, np.ndarray):
        return (one.dtype, one.shape, one.tobytes()) == (other.dtype, other.shape, other.tobytes())
    if isinstance(one, float):
        return (one == other and math.copysign(1, one) == math.copysign(1, other)) or (one != one and other != other)
    return bool(one == other)


@pytest.mark.slow
@settings(max_examples=50)
@given(tree=trees)
def test_a_tree_comes_back_exactly(tree: Any) -> None:
    with tempfile.TemporaryDirectory() as folder:
        assert same(through_a_file(tree, Path(folder)), tree)


def test_unequal_trees_are_told_apart() -> None:
    """The comparison above can fail."""
    for one, other in ((1, 1.0), (1, True), (0.0, -0.0), ([1], [1, 2]), (np.zeros(2), np.zeros(2, np.float32))):
        assert not same(one, other)
    assert not same({"a": np.zeros((2, 1))}, {"a": np.zeros((1, 2))})


def test_views_come_back_as_what_they_show(tmp_path: Path) -> None:
    base = np.arange(24.0).reshape(4, 6)
    tree = [base.T, base[::2, 1::3], base[::-1], np.broadcast_to(np.float32(3), (2, 2)), np.asfortranarray(base)]
    for found, given_ in zip(through_a_file(tree, tmp_path), tree, strict=True):
        np.testing.assert_array_equal(found, given_)
        assert found.dtype == given_.dtype


def test_arrays_that_come_back_can_be_written_to(tmp_path: Path) -> None:
    found = through_a_file(TREE, tmp_path)
    found["mean"] += 1.0
    assert found["mean"][0, 0] == 1.0


def test_numbers_of_numpy_and_tuples_become_plain(tmp_path: Path) -> None:
    tree = {"n": np.int64(3), "x": np.float64(0.1), "b": np.bool_(True), "pair": (1, (2.5, None))}
    found = through_a_file(tree, tmp_path)
    assert same(found, {"n": 3, "x": 0.1, "b": True, "pair": [1, [2.5, None]]})


def test_a_random_stream_goes_on_where_it_was_saved(tmp_path: Path) -> None:
    rng, other = np.random.default_rng(3), np.random.default_rng(4)
    rng.standard_normal(17)
    other.bit_generator.state = through_a_file(rng.bit_generator.state, tmp_path)
    assert rng.standard_normal(50).tolist() == other.standard_normal(50).tolist()


@pytest.mark.parametrize("leaf", [object(), {1, 2}, b"bytes", 1j, Path("x"), np.random.default_rng(0), len])
def test_an_object_is_refused_and_leaves_what_was_there(leaf: Any, store: CheckpointStore) -> None:
    store.save(TREE, 1)
    message = f"a checkpoint cannot hold {type(leaf).__name__}; give arrays, numbers, strings, booleans or None"
    with pytest.raises(TypeError, match=message):
        store.save({"fine": 1, "deep": [{"leaf": leaf}]}, 2)
    assert store.numbers() == [1]
    assert same(store.load(1), TREE)


def test_the_last_two_are_kept(store: CheckpointStore) -> None:
    assert store.numbers() == []
    for number in (0, 5, 12, 100, 1_000_000_000):
        store.save({"number": number}, number)
        assert store.numbers()[-1] == number
    assert [store.load(n)["number"] for n in store.numbers()] == [100, 1_000_000_000]
    assert len(list(store.folder.iterdir())) == 2


def test_a_number_that_comes_again_is_written_anew(store: CheckpointStore) -> None:
    store.save({"try": 1}, 3)
    store.save({"try": 2}, 3)
    assert [store.load(n) for n in store.numbers()] == [{"try": 2}]


def test_as_many_are_kept_as_was_said(tmp_path: Path) -> None:
    store = CheckpointStore(tmp_path, "a", kept=3)
    for number in range(6):
        store.save(number, number)
    assert store.numbers() == [3, 4, 5]
    CheckpointStore(tmp_path, "a", kept=1).save(6, 6)
    assert store.numbers() == [6]


def test_a_future_that_was_taken_back_goes_once_another_is_saved(store: CheckpointStore) -> None:
    """Else the newest would be the one of a run that was left, and the last one saved removed at once."""
    for number in (10, 20):
        store.save(number, number)
    store.save(15, 15)
    assert [store.load(n) for n in store.numbers()] == [10, 15]


def test_drafts_that_a_crash_left_are_ignored_and_removed(store: CheckpointStore) -> None:
    store.save(TREE, 1)
    whole = listing(store.folder)[-1]
    for name in (".000000002.safetensors.0a1b2c3d.draft", ".000000009.safetensors.ffffffff.draft"):
        (store.folder / name).write_bytes(b"half")
    assert store.numbers() == [1]
    store.save({"three": 3}, 3)
    written = listing(store.folder)[-1]
    assert store.numbers() == [1, 3]
    later = ".000000009.safetensors.ffffffff.draft"  # may be of another process, which is alive
    assert sorted(path.name for path in store.folder.iterdir()) == [later, whole.name, written.name]


def test_what_is_no_checkpoint_is_not_listed(store: CheckpointStore) -> None:
    store.save(TREE, 1)
    for name in ("notes.txt", "best.safetensors", "-3.safetensors", "²3.safetensors"):
        (store.folder / name).write_text("mine")
    (store.folder / "000000004").mkdir()  # as earlier versions wrote them
    assert store.numbers() == [1]


def test_checkpoints_on_other_storage_are_the_same() -> None:
    store = CheckpointStore(run_path("memory://checkpoints"), "deep")
    for number in range(4):
        store.save({**TREE, "number": number}, number)
        path = listing(store.folder)[-1]
    assert [p.name for p in listing(store.folder)] == ["000000002.safetensors", "000000003.safetensors"]
    assert same(store.load(3), {**TREE, "number": 3})
    path.write_bytes(path.read_bytes()[:-1])
    assert f"checkpoint {path} cannot be read: " in refusal(store, 3)
    assert "cannot be read" in refusal(store, 0)


def test_a_crash_while_writing_leaves_the_one_before(store: CheckpointStore, monkeypatch: pytest.MonkeyPatch) -> None:
    store.save(TREE, 1)

    def full(*_: Any) -> None:
        raise OSError(28, "No space left on device")

    for name in ("os.fsync", "os.replace"):
        with monkeypatch.context() as patched:
            patched.setattr(name, full)
            with pytest.raises(OSError, match="No space left"):
                store.save({"two": 2}, 2)
        assert store.numbers() == [1]
        assert same(store.load(1), TREE)


def refusal(store: CheckpointStore, number: int = 0) -> str:
    with pytest.raises(CheckpointError) as caught:
        store.load(number)
    return str(caught.value)


def test_every_truncation_and_every_appendage_is_noticed(store: CheckpointStore) -> None:
    store.save(TREE, 0)
    path = listing(store.folder)[-1]
    whole = path.read_bytes()
    for length in range(len(whole)):
        path.write_bytes(whole[:length])
        refusal(store)
    path.write_bytes(whole + b"\0")
    refusal(store)
    path.write_bytes(whole)
    assert same(store.load(0), TREE)


def test_what_is_missing_or_no_file_is_refused(store: CheckpointStore, tmp_path: Path) -> None:
    store.save(TREE, 0)
    path = listing(store.folder)[-1]
    path.unlink()
    assert refusal(store).startswith(f"checkpoint {path} cannot be read: ")
    path.mkdir()
    assert "cannot be read" in refusal(store)
    refusal(CheckpointStore(tmp_path, "nowhere"))


class Trap:
    """Runs code when it is unpickled."""

    def __reduce__(self) -> Any:
        return (exec, ("raise AssertionError('code was executed')",))


HOSTILE = {
    "pickle": pickle.dumps(Trap()),
    "empty": b"",
    "absurd header": struct.pack("<Q", 2**63) + b"{}",
    "another's weights": save({"layer.weight": np.zeros((3, 3), np.float32)}),
}


@pytest.mark.parametrize("data", HOSTILE.values(), ids=HOSTILE.keys())
def test_what_is_foreign_or_hostile_is_refused(data: bytes, store: CheckpointStore) -> None:
    store.folder.mkdir()
    path = store.folder / "000000000.safetensors"
    path.write_bytes(data)
    assert len(refusal(store)) < 1000


@settings(max_examples=50)
@given(data=st.data())
@example(data=None)
def test_changed_bytes_give_a_tree_or_a_refusal(data: Any) -> None:
    """Never another error, whatever byte is changed, left out or put in."""
    with tempfile.TemporaryDirectory() as folder:
        store = CheckpointStore(Path(folder), "a")
        store.save(TREE, 0)
        path = listing(store.folder)[-1]
        whole = bytearray(path.read_bytes())
        if data is not None:
            for _ in range(data.draw(st.integers(1, 4))):
                at = data.draw(st.integers(0, len(whole) - 1))
                whole[at : at + data.draw(st.integers(0, 8))] = data.draw(st.binary(max_size=8))
        path.write_bytes(whole)
        try:
            store.load(0)
        except CheckpointError:
            assert data is not None


def test_one_changed_bit_of_a_number_is_noticed(store: CheckpointStore) -> None:
    store.save({"means": np.arange(5.0)}, 0)
    path = listing(store.folder)[-1]
    whole = bytearray(path.read_bytes())
    at = whole.index(np.float64(3.0).tobytes())
    whole[at] ^= 1
    path.write_bytes(whole)
    with pytest.raises(CheckpointError, match="its checksum does not match"):
        store.load(0)


@pytest.mark.slow
def test_a_tree_with_more_arrays_than_a_header_could_name_comes_back(store: CheckpointStore) -> None:
    """safetensors limits the header, where every tensor is named; ours names one for each type."""
    tree = [np.full(1, k) for k in range(20_000)] + [np.ones((2, 0), np.float32)]
    store.save(tree, 0)
    path = listing(store.folder)[-1]
    assert sorted(load_file(path)) == ["checksum", "float32", "format", "int64", "tree"]
    assert int.from_bytes(path.read_bytes()[:8], "little") < 1000
    assert same(store.load(0), tree)


def test_arrays_of_the_other_byte_order_come_back_as_equal_ones(tmp_path: Path) -> None:
    found = through_a_file([np.arange(5.0).astype(">f8")], tmp_path)
    np.testing.assert_array_equal(found[0], np.arange(5.0))


def test_nothing_in_a_checkpoint_is_pickled(store: CheckpointStore, monkeypatch: pytest.MonkeyPatch) -> None:
    def forbidden(*_: Any, **__: Any) -> None:
        raise AssertionError("pickle was used")

    for name in ("dump", "dumps", "load", "loads", "Pickler", "Unpickler"):
        monkeypatch.setattr(f"pickle.{name}", forbidden)
    store.save(TREE, 0)
    path = listing(store.folder)[-1]
    assert same(store.load(0), TREE)
    assert json.loads(load_file(path)["tree"].tobytes())["moves"] == 7
    header = path.read_bytes()
    json.loads(header[8 : 8 + int.from_bytes(header[:8], "little")])


@pytest.mark.parametrize(
    "tree",
    [{"a": np.array([object()])}, {"a": np.array([1j])}, {1: 2}, {"$array": "0"}],
    ids=["objects", "complex", "key", "mark"],
)
def test_what_would_not_come_back_is_refused(tree: Any, store: CheckpointStore) -> None:
    with pytest.raises(TypeError, match="checkpoint"):
        store.save(tree, 0)
