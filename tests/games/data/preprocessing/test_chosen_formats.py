"""Under a privacy budget, the precision of an undeclared column is chosen with noise."""

import numpy as np
import pandas as pd
import pytest

from nashgossip.runners import build_game, load_experiment

pytestmark = pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")

ROWS = 1000


def columns(folder, finer, rows=ROWS):
    """Returns the columns of a game in which so many rows have a finer weight and time than the others."""
    rng = np.random.default_rng(0)
    is_finer = np.arange(rows) < finer
    days = pd.Timestamp("2020-01-01") + pd.to_timedelta(rng.integers(900, size=rows), "D")
    table = {
        "site": np.resize(["A", "B"], rows),
        "weight": rng.integers(50, 110, rows) + 0.5 * is_finer,
        "seen": days + pd.to_timedelta(90 * is_finer, "min"),
    }
    pd.DataFrame(table).to_csv(folder / f"{finer}.csv", index=False)
    content = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {"source": "table", "file": str(folder / f"{finer}.csv"), "player": "site"},
        "privacy": {"epsilon": 2.0, "secret": False},
        "seed": 2**40,
    }
    return {column.name: column for column in build_game(load_experiment(content)).specs[0].columns}


@pytest.mark.parametrize(("finer", "decimals"), [(4, 0), (5, 0), (20, 0), (ROWS // 2, 1)])
def test_only_many_rows_make_a_column_finer(finer, decimals, tmp_path):
    found = columns(tmp_path, finer)
    assert found["weight"].decimals == decimals
    assert ("%M" in found["seen"].date) == bool(decimals)


def test_numbers_stay_unrounded_if_the_rows_are_too_few_to_choose(tmp_path):
    assert columns(tmp_path, 0, rows=30)["weight"].decimals == columns(tmp_path, 15, rows=30)["weight"].decimals > 6
