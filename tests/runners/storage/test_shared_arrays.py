"""A checkpoint stores a shared array once, and is streamed in both directions."""

import json
import tracemalloc
import zlib
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from safetensors.numpy import load_file, save_file

from nashgossip.games.variables.variable import is_immutable
from nashgossip.runners import run_path
from nashgossip.runners.storage.atomic import whole_file
from nashgossip.runners.storage.checkpoints import CheckpointError, CheckpointStore

from ...trees import frozen, through_a_file

FILE = "000000000.safetensors"


def read_only(array: Any) -> Any:
    array.flags.writeable = False
    return array


def peak_of(action: Callable[[], object]) -> int:
    """Returns the most bytes that an action has allocated at one time."""
    tracemalloc.start()
    try:
        action()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


def test_a_read_only_array_is_stored_once_and_loaded_as_one_read_only_array(tmp_path: Path) -> None:
    rows, labels = read_only(np.arange(6.0).reshape(3, 2)), read_only(np.arange(3, dtype=np.int32))
    tree = [np.ones(2), labels, {"x": rows, "c": labels}, [rows, rows]]
    found = through_a_file(tree, tmp_path)
    assert frozen(found) == frozen(tree)
    assert found[1] is found[2]["c"]
    assert found[2]["x"] is found[3][0] is found[3][1]
    with pytest.raises(ValueError, match="read-only"):
        found[3][0][0] = 1.0
    assert is_immutable(found[3][0])
    stored = load_file(tmp_path / "tree" / FILE)
    assert (stored["float64"].tolist(), stored["int32"].tolist()) == ([1, 1, 0, 1, 2, 3, 4, 5], [0, 1, 2])


def test_writable_and_single_arrays_are_loaded_as_separate_writable_ones(tmp_path: Path) -> None:
    mean = np.zeros(2)
    found = through_a_file([mean, mean, read_only(np.zeros(2)), read_only(np.zeros(2))], tmp_path)
    for k, array in enumerate(found):
        array += k
    assert [array[0] for array in found] == [0, 1, 2, 3]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("prefix", ["", "simplecache::file://"], ids=["folder", "URL"])
def test_saving_and_loading_make_no_second_copy(prefix: str, tmp_path: Path) -> None:
    arrays = [read_only(np.full(2**16, float(k))) for k in range(64)]
    size, store = sum(array.nbytes for array in arrays), CheckpointStore(run_path(f"{prefix}{tmp_path}"), "a")
    assert peak_of(lambda: store.save([arrays] * 4, 0)) < size / 2
    assert size < peak_of(lambda: store.load(0)) < 1.5 * size


def test_a_failed_write_to_a_url_leaves_the_earlier_file(tmp_path: Path) -> None:
    path = run_path(f"memory://{tmp_path.name}/file")
    with whole_file(path) as file:
        file.write(b"whole")

    def interrupted() -> None:
        with whole_file(path) as file:
            file.write(b"ha")
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        interrupted()
    assert path.read_bytes() == b"whole"


def forged(folder: Path, tree: Any, **more: Any) -> CheckpointStore:
    """Returns a store whose checkpoint the safetensors package wrote, with four floats and a valid checksum."""
    values, text = np.arange(4.0), json.dumps(tree).encode()
    checksum = np.array([zlib.crc32(values.tobytes() + text)], np.uint32)
    save_file({"float64": values, "tree": np.frombuffer(text, np.uint8), "checksum": checksum, **more}, folder / FILE)
    return CheckpointStore(folder.parent, folder.name)


def floats(*shape: Any) -> dict[str, Any]:
    return {"$array": "float64", "shape": list(shape)}


def test_a_file_of_the_safetensors_package_is_read(tmp_path: Path) -> None:
    found = forged(tmp_path, [floats(1), floats(1, 3), {"$array": 1}]).load(0)
    assert [array.tolist() for array in found] == [[0], [[1, 2, 3]], [[1, 2, 3]]]


@pytest.mark.parametrize(
    "tree", [[floats(4), {"$array": 1}], [floats(-4), floats(8)], [floats(2**40)], [floats(4), floats(4)], [floats(3)]]
)
def test_a_tree_that_does_not_match_its_tensors_is_refused(tree: Any, tmp_path: Path) -> None:
    with pytest.raises(CheckpointError, match=FILE):
        forged(tmp_path, tree).load(0)


def test_padded_texts_are_compressed_and_stay_shared(tmp_path):
    texts = np.zeros((100, 400), np.int32)
    texts[:, :40] = np.random.default_rng(0).integers(1, 256, (100, 40))
    own = texts.astype(np.int64)
    texts.flags.writeable = False
    store = CheckpointStore(tmp_path, "texts")
    store.save([texts, own, texts], 0)
    first, second, third = store.load(0)
    assert first is third
    assert (first.flags.writeable, second.flags.writeable) == (False, True)
    np.testing.assert_array_equal(first, texts, strict=True)
    np.testing.assert_array_equal(second, own, strict=True)
    assert sum(file.stat().st_size for file in store.folder.iterdir()) < texts.size / 2
