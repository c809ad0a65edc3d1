"""Writes examples/clinics/patients.csv, and draws the README's pictures with the README's own code.

    python benchmarks/manual/clinics.py

The patients are simulated, and the numbers have no medical meaning. The mix of diagnoses changes from north to south,
along the graph in links.csv.
"""

import contextlib
import re
import shutil
import sys
import tempfile
from pathlib import Path

import numpy as np
import pandas as pd
from PIL import Image

from nashgossip.runners.reports.plots.matrices import draw_sources

ROOT = Path(__file__).resolve().parents[2]
ROWS = 150

# The mean age, temperature and oxygen saturation, and the share of smokers.
DIAGNOSES = {
    "asthma": (35, 36.9, 94, 0.2),
    "flu": (42, 38.6, 97, 0.25),
    "bronchitis": (56, 37.5, 95, 0.7),
    "pneumonia": (68, 38.7, 91, 0.45),
}

# The position of each clinic on the scale of the diagnoses above.
CLINICS = {"Oslo": 0, "Kiel": 0.4, "Gent": 0.9, "Brno": 1.2, "Lyon": 1.8, "Graz": 2.1, "Bern": 2.6, "Rome": 3}


def patients_of(clinic: str, rng: np.random.Generator) -> pd.DataFrame:
    """Simulates the patients of one clinic."""
    shares = 0.01 + np.exp(-2 * (np.arange(len(DIAGNOSES)) - CLINICS[clinic]) ** 2)
    diagnoses = rng.choice(list(DIAGNOSES), ROWS, p=shares / shares.sum())
    age, temperature, oxygen, smokers = np.array([DIAGNOSES[name] for name in diagnoses]).T
    return pd.DataFrame(
        {
            "clinic": clinic,
            "age": rng.normal(age, 12).clip(5, 99).round().astype(int),
            "temperature": rng.normal(temperature, 0.5).round(1),
            "oxygen": rng.normal(oxygen, 1.8).clip(max=100).round(1),
            "smoker": np.where(rng.random(ROWS) < smokers, "yes", "no"),
            "diagnosis": diagnoses,
        }
    )


def main() -> None:
    """Writes the table and the pictures."""
    rng = np.random.default_rng(0)
    table = pd.concat(patients_of(clinic, rng) for clinic in CLINICS)
    table.to_csv(ROOT / "examples/clinics/patients.csv", index=False)

    first, *others = re.findall(r"```python\n(.*?)```", (ROOT / "README.md").read_text("utf-8"), re.DOTALL)
    (second,) = (code for code in others if "nn.Module" in code)
    names = vars(sys.modules["__main__"])  # Ray can send the classes of a script to its actors.
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        Path("examples").symlink_to(ROOT / "examples")
        exec(first, names)
        shutil.copy("convergence.png", ROOT / "docs/pictures/convergence.png")
        exec(second, names)
        draw_sources(names["run"]).savefig("sources.png", dpi=120)
        stack([names["run"].folder / "samples.png", Path("sources.png")]).save(
            ROOT / "docs/pictures/module-samples.png"
        )


def stack(files: list[Path]) -> Image.Image:
    """Returns the pictures one below the other, at the width of the first."""
    pictures = [Image.open(file).convert("RGB") for file in files]
    width = pictures[0].width
    scaled = [one.resize((width, one.height * width // one.width)) for one in pictures]
    return Image.fromarray(np.concatenate(scaled))


if __name__ == "__main__":
    main()
