"""Every stored run and study gives its recorded records, scores, generated rows and predictions, and a report."""

import json

import pytest

from ..runners.cli.pictures import no_layout as no_layout
from ..runners.cli.pictures import no_pictures as no_pictures
from .outputs import ARCHIVES, FILE, as_its_author, outputs_of, unpacked
from .test_stored import digest, invoke

RECORDED = json.loads(FILE.read_text("utf-8"))

TOLERANCES = {("b2311582/published/finished-arrays", "generated"): 5e-3}
"""These mixtures are fitted when they are read, in single precision. The kernels of OpenBLAS differ by up to 7e-4."""


@pytest.mark.slow
@pytest.mark.parametrize("title", ARCHIVES)
def test_stored_folders_give_their_recorded_outputs(title):
    with unpacked(ARCHIVES[title]) as folders:
        assert {f"{title}/{name}" for name in folders} == {key for key in RECORDED if key.startswith(f"{title}/")}
        for name, folder in folders.items():
            before = digest(folder)
            with as_its_author(folder):
                found = outputs_of(folder)
            for output, numbers in RECORDED[f"{title}/{name}"].items():
                tolerance = TOLERANCES.get((f"{title}/{name}", output), 1e-4)
                assert found.get(output) == pytest.approx(numbers, rel=tolerance), (name, output)
            assert before.items() <= digest(folder).items(), name


@pytest.mark.exhaustive
@pytest.mark.parametrize("title", ARCHIVES)
def test_stored_folders_give_a_report_without_trust(title, tmp_path):
    with unpacked(ARCHIVES[title]) as folders:
        for name, folder in folders.items():
            code, said = invoke("report", folder, "--out", tmp_path / f"{name}.html")
            assert code == 0, (name, said)
            assert "</html>" in (tmp_path / f"{name}.html").read_text("utf-8")
