"""The difference between two settings, in Python, in the terminal and in the report."""

import json
import re
from dataclasses import replace

import numpy as np
import pytest
from scipy import stats
from typer.testing import CliRunner

from nashgossip.runners import study
from nashgossip.runners.cli.main import app
from nashgossip.runners.studies import StudyError
from nashgossip.runners.studies.page import write_study_report

from ....browsers import browser as browser
from ....browsers import open_page

KEY, COLUMN = "alpha.self_weight", "equilibrium_error_rms"
SET = {"play.moves": 2, "play.samples": 20, "play.measure": 0, "topology.arguments": {"n": 4}}


@pytest.fixture(scope="module", params=[True, False], ids=["paired", "unpaired"])
def found(request, tmp_path_factory):
    content = {"experiment": "ring", "set": SET, "vary": {KEY: [0.4, 0.8]}, "paired": request.param}
    return study(content, measure="graph", objective=f"min:{COLUMN}", out=tmp_path_factory.mktemp("study"), jobs=1)


@pytest.mark.slow_after(1)
def test_the_interval_agrees_with_scipy(found):
    a, b = np.reshape(found.table[COLUMN].to_numpy(), (2, 3))
    for results, own in ((found, a), (replace(found, table=found.table.slice(1)), a[1:])):
        test = stats.ttest_rel(own, b[-len(own) :]) if found.file.paired else stats.ttest_ind(own, b, equal_var=False)
        one = results.difference({KEY: 0.4}, {KEY: 0.8})
        assert (one.low, one.high, one.p) == pytest.approx((*test.confidence_interval(), test.pvalue))
    with pytest.raises(StudyError, match="0 settings with successful trials have .*, expected one"):
        found.difference({KEY: 0.4}, {KEY: 0.7})
    with pytest.raises(StudyError, match="has no value of accuracy_mean"):
        found.difference({KEY: 0.4}, {KEY: 0.8}, "accuracy_mean")


def test_the_spectral_gap_of_a_ring_of_four(found):
    assert found.points["spectral_gap"].to_pylist() == pytest.approx([0.6, 0.2])


@pytest.mark.slow
@pytest.mark.parametrize("found", [True], indirect=True)
def test_the_command_compares_with_a_reference(found):
    call = ["study", str(found.path), "--json", "--versus"]
    (row,) = json.loads(CliRunner().invoke(app, [*call, f"{KEY}=0.8"]).stdout)["differences"]
    assert row["low"] == found.difference({KEY: 0.4}, {KEY: 0.8}).low
    assert "expected one of: 0.4, 0.8" in CliRunner().invoke(app, [*call, f"{KEY}=0.7"]).output


@pytest.mark.slow
def test_the_report_agrees_with_python_and_shows_columns_on_demand(found, browser):
    page, seen = open_page(browser, write_study_report(found).as_uri(), viewport={"width": 1400, "height": 900})
    page.select_option("#first", index=0)
    page.select_option("#second", index=1)
    shown = re.findall(r"[-+][\d.]+", page.inner_text("#difference").replace("−", "-"))
    one = found.difference({KEY: 0.4}, {KEY: 0.8})
    assert list(map(float, shown)) == pytest.approx([one.mean, one.low, one.high], rel=1e-3)  # four digits
    section = page.locator("section:has(#points)")
    assert section.locator("thead th:visible").count() == 6
    assert "spectral gap" in section.locator("thead th:visible").all_text_contents()
    section.locator("button.columns").click()
    assert section.locator("thead th:visible").count() > 10
    button, box = (section.locator(name).bounding_box() for name in ("button.save", ".scroll"))
    assert button["x"] + button["width"] <= box["x"] + box["width"]
    assert seen.complaints == []
