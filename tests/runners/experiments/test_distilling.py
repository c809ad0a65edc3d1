"""What `data.distil` needs of the rows."""

import pytest

from nashgossip.runners import ExperimentError, build_game, load_experiment


def test_rows_with_missing_values_are_refused(tmp_path):
    lines = [f"{k * 0.37 % 5:.2f},{'' if k % 5 == 0 else 'uv'[k % 3 == 0]},{'ab'[k % 2]}" for k in range(80)]
    (tmp_path / "rows.csv").write_text("\n".join(["size,kind,y", *lines]))
    data = {"source": "table", "file": str(tmp_path / "rows.csv"), "label": "y", "distil": True}
    content = {"topology": {"generator": "complete", "arguments": {"n": 2}}, "data": data}
    with pytest.raises(ExperimentError, match="data.distil needs rows without missing values"):
        build_game(load_experiment(content))
