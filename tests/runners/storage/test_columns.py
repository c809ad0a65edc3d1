"""The long lists of a checkpoint are stored as columns, and are loaded like short ones."""

import json
import tempfile
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from safetensors.numpy import load_file

from nashgossip.games.variables.variable import is_immutable
from nashgossip.runners.storage import columns
from nashgossip.runners.storage.checkpoints import CheckpointError

from ...trees import differences, through_a_file
from .test_checkpoint import same, trees
from .test_shared_arrays import FILE, floats, forged, read_only

PLAYERS = 40


def states() -> list[dict[str, Any]]:
    """Players on a ring, each of which holds the messages of two others. Some differ from the rest."""
    messages = [read_only(np.full((3, 2), float(k))) for k in range(PLAYERS)]
    found: list[dict[str, Any]] = [
        {
            "weights": [np.full(4, k, np.float32), np.array(k, np.longlong), np.zeros((0, 2))],
            "received": [{"x": messages[k - 1]}, {"x": messages[(k + 1) % PLAYERS]}],
            "losses": [0.5] * (k % 3),
            "stream": 2**100 + k if k % 2 else None,
            "rejected": {},
        }
        for k in range(PLAYERS)
    ]
    found[7]["first"] = messages[7]
    found[9]["weights"][0] = np.ones(5)
    return found


def test_columns_give_the_tree_that_single_items_give(tmp_path: Path) -> None:
    found = through_a_file(states(), tmp_path)
    with patch.object(columns, "_FEWEST", PLAYERS + 1):
        assert not differences(found, through_a_file(states(), tmp_path))
    assert not differences(found, states())


@pytest.mark.slow
@settings(max_examples=100)
@given(kinds=st.lists(trees, min_size=1, max_size=3), order=st.lists(st.integers(0, 2), max_size=12))
def test_any_list_comes_back_exactly(kinds: list[Any], order: list[int]) -> None:
    tree = [kinds[k % len(kinds)] for k in order]
    with tempfile.TemporaryDirectory() as folder, patch.object(columns, "_FEWEST", 2):
        assert same(through_a_file(tree, Path(folder)), tree)


def test_messages_stay_shared_and_all_else_is_separate(tmp_path: Path) -> None:
    found = through_a_file(states(), tmp_path)
    assert found[6]["received"][1]["x"] is found[8]["received"][0]["x"] is found[7]["first"]
    assert all(is_immutable(message["x"]) for state in found for message in state["received"])
    assert load_file(tmp_path / "tree" / FILE)["float64"].size == PLAYERS * 6 + 5
    assert all(array.flags.writeable and array.flags.owndata for state in found for array in state["weights"])
    assert found[0]["rejected"] is not found[1]["rejected"]


def test_the_number_of_placeholders_does_not_grow_with_the_players(tmp_path: Path) -> None:
    counts = []
    for players in (20, 200):
        through_a_file([{"mean": np.zeros(2), "moves": [k, 1]} for k in range(players)], tmp_path)
        counts.append(json.dumps(json.loads(load_file(tmp_path / "tree" / FILE)["tree"].tobytes())).count("{"))
    assert counts[0] == counts[1]


def test_texts_of_many_players_are_compressed(tmp_path: Path) -> None:
    texts = [np.full((50, 400), 2 + k) for k in range(PLAYERS)]
    assert not differences(through_a_file(texts, tmp_path), texts)
    assert (tmp_path / "tree" / FILE).stat().st_size < PLAYERS * 400


@pytest.mark.parametrize("item", [{1: 2}, {"a": {"$array": 0}}, [np.array([1j])], {"a": object()}])
def test_what_would_not_come_back_is_refused_in_a_long_list(item: Any, tmp_path: Path) -> None:
    with pytest.raises(TypeError, match="checkpoint"):
        through_a_file([item] * PLAYERS, tmp_path)


def test_a_list_that_holds_itself_is_refused(tmp_path: Path) -> None:
    cycle: list[Any] = []
    cycle += [cycle] * PLAYERS
    with pytest.raises(ValueError, match="holds itself"):
        through_a_file(cycle, tmp_path)


@pytest.mark.parametrize(
    "tree",
    [
        floats(2) | {"stack": [0, 1, 2]},
        floats(2) | {"stack": [0, 5]},
        floats(4) | {"stack": floats(2**40, 0)},
        [floats(4), {"$array": None, "columns": [[1, 2], [1]]}],
        [floats(4), {"$array": None, "columns": [floats(2**40, 0)]}],
        [floats(4), {"$array": None, "groups": [[1], [2]], "order": [0, 0]}],
        [floats(4), {"$array": None, "groups": [[1], [2]], "order": [0]}],
    ],
)
def test_columns_that_do_not_fit_together_are_refused(tree: Any, tmp_path: Path) -> None:
    with pytest.raises(CheckpointError, match=FILE):
        forged(tmp_path, tree).load(0)
