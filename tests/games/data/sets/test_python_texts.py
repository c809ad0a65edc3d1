"""Texts from the Python installation."""

import numpy as np
import pytest

from nashgossip.games.data.errors import DatasetOptionError
from nashgossip.games.data.sets.python_texts import load_python_texts
from nashgossip.games.metadata.texts import decode_texts


def rows_of(dataset):
    return decode_texts(dataset.batch["text"])


@pytest.mark.slow
def test_every_machine_has_three_kinds_of_texts() -> None:
    players, base = (load_python_texts(part=part, rows=200) for part in ("players", "base"))
    assert players.labels is not None
    assert np.bincount(players.labels).tolist() == [200, 200, 200]
    assert len(set(rows_of(players)) & set(rows_of(base))) < 10  # some phrases come everywhere
    assert "import" in " ".join(rows_of(players)[:200])
    assert "licen" in " ".join(rows_of(players)[400:]).lower()
    for name in ("rows", "length"):
        with pytest.raises(DatasetOptionError, match=f"{name} is 0"):
            load_python_texts(**{name: 0})  # type: ignore[arg-type]
