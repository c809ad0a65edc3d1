"""Checkpoints of any content give a tree of arrays, or an error; nothing in them runs or leaves."""

import json
import struct
import tempfile
from pathlib import Path
from typing import Any

import numpy as np
from hypothesis import strategies as st

from nashgossip.runners.storage.checkpoints import CheckpointStore

from .attempts import Surface
from .mutations import havoc, mutated_bytes, mutated_trees, numbers, plain

TREE = {
    "x": np.arange(6.0).reshape(2, 3),
    "inner": {"n": np.array([1, 2]), "list": [1, 2.5, "a", None, True]},
    "flags": np.array([[True, False]]),
    "shared": [np.broadcast_to(1.5, 3)] * 2,
}


def saved(tree: Any) -> bytes:
    """The bytes of a checkpoint."""
    with tempfile.TemporaryDirectory() as folder:
        CheckpointStore(Path(folder), "a").save(tree, 0)
        return (Path(folder) / "a" / "000000000.safetensors").read_bytes()


WHOLE = saved(TREE)
_SIZE = struct.unpack("<Q", WHOLE[:8])[0]
HEADER, BODY = json.loads(WHOLE[8 : 8 + _SIZE]), WHOLE[8 + _SIZE :]
INNER = json.loads(BODY[slice(*HEADER["tree"]["data_offsets"])])


def _packed(header: Any, body: bytes, size: int | None) -> bytes:
    text = json.dumps(header).encode()
    return struct.pack("<Q", len(text) if size is None else size) + text + body


def _with_tree(tree: Any) -> bytes:
    """The same arrays under another tree of references, without a checksum that would refuse it."""
    text = json.dumps(tree).encode()
    body = b"".join(BODY[slice(*HEADER[name]["data_offsets"])] for name in HEADER if name not in ("tree", "checksum"))
    header, at = {}, 0
    for name in HEADER:
        if name not in ("tree", "checksum"):
            begin, end = HEADER[name]["data_offsets"]
            header[name] = HEADER[name] | {"data_offsets": [at, at + end - begin]}
            at += end - begin
    header["tree"] = {"dtype": "U8", "shape": [len(text)], "data_offsets": [at, at + len(text)]}
    return _packed(header, body + text, None)


references = st.fixed_dictionaries(
    {"$array": st.sampled_from(["float64", "int64", "bool", "tree", "../x", 0, 1, -1, 99]) | plain},
    optional={"shape": st.lists(numbers, max_size=3) | plain},
)
sizes = st.none() | st.sampled_from([0, 1, 7, 2**31, 2**63, 2**64 - 1, 100_000_001])
dtypes = st.sampled_from(["U8", "F64", "BF16", "F8_E4M3", "I64", "BOOL", "C64", "X"])
contents = (
    mutated_bytes([WHOLE, b""])
    | st.tuples(mutated_trees([HEADER], plain | dtypes | st.lists(numbers, max_size=3)), st.just(BODY), sizes).map(
        lambda t: _packed(*t)
    )
    | mutated_trees([INNER], plain | references, keys=["$array", "shape", "x"]).map(_with_tree)
    | st.sampled_from(["[" * 9000, '{"a": ' * 9000, "NaN", "9" * 5000, '"\\ud800"']).map(
        lambda text: _packed(
            {"tree": {"dtype": "U8", "shape": [len(text)], "data_offsets": [0, len(text)]}}, text.encode(), None
        )
    )
)


def load(data: bytes, folder: Path) -> None:
    """What was read can be saved again; it is no larger than the file."""
    made = CheckpointStore(folder, "a")
    made.folder.mkdir()
    (made.folder / "000000001.safetensors").write_bytes(data)
    tree = made.load(1)
    assert sum({id(a): a.nbytes for a in _arrays(tree)}.values()) <= len(data)


def _arrays(tree: Any) -> Any:
    if isinstance(tree, np.ndarray):
        yield tree
    for inner in tree.values() if isinstance(tree, dict) else tree if isinstance(tree, list) else ():
        yield from _arrays(inner)


files = st.lists(st.tuples(st.integers(0, 9) | st.sampled_from([10**9, 10**30]), contents), max_size=3)


def store(kept: list[tuple[int, bytes]], folder: Path) -> None:
    """Reads the newest checkpoint that is whole, and saves another after it."""
    made = CheckpointStore(folder, "checkpoints")
    made.folder.mkdir(parents=True)
    for number, data in kept:
        (made.folder / f"{number:09d}.safetensors").write_bytes(data)
    made.latest()
    made.save(TREE, 3)
    assert made.numbers()[-1] == 3


SURFACES = [
    Surface("checkpoint files", contents, load, 25.0, havoc),
    Surface("stores of checkpoints", files, store, 0.2),
]
