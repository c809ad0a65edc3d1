"""Draws docs/pictures/report.png, the first screen of the report of a private run of four hospitals.

    python benchmarks/manual/report_picture.py

It needs Debian's Chromium, the extra `browser`, and the UCI heart disease files in NASHGOSSIP_DATA/heart-disease.
The noise of a privacy budget is secret, so the figures differ each time.
"""

import io
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import pandas as pd
from PIL import Image
from playwright.sync_api import sync_playwright

PICTURE = Path(__file__).parents[2] / "docs" / "pictures" / "report.png"
HOSPITALS = ("cleveland", "hungarian", "switzerland", "va")
COLUMNS = "age,sex,cp,trestbps,chol,fbs,restecg,thalach,exang,oldpeak,slope,ca,thal,disease"
COMMAND = "nashgossip run heart --label disease --epsilon 4 --out run"
CHROMIUM = "/usr/bin/chromium"
OFFLINE = ["--disable-background-networking", "--host-resolver-rules=MAP * ~NOTFOUND"]


def main() -> None:
    """Plays the game in a temporary folder, and writes the picture."""
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        _write_tables(folder / "heart")
        subprocess.run([sys.executable, "-m", *COMMAND.split()], cwd=folder, check=True)
        screenshot = _first_screen(folder / "run" / "report.html")
    # A palette makes the file several times smaller. The octree keeps the colours of small marks.
    image = Image.open(io.BytesIO(screenshot)).convert("RGB")
    image.quantize(256, Image.Quantize.FASTOCTREE).save(PICTURE, optimize=True)


def _write_tables(folder: Path) -> None:
    """Writes one CSV file for each hospital, with a binary label."""
    folder.mkdir()
    for name in HOSPITALS:
        file = Path(os.environ["NASHGOSSIP_DATA"]) / "heart-disease" / f"processed.{name}.data"
        table = pd.read_csv(file, names=COLUMNS.split(","), na_values="?")
        table["disease"] = (table["disease"] > 0).astype(int)
        table.to_csv(folder / f"{name}.csv", index=False)


def _first_screen(report: Path) -> bytes:
    """Returns a PNG of a report, from its top to the end of its status."""
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=OFFLINE)
        page = browser.new_page(viewport={"width": 1280, "height": 800}, device_scale_factor=1.25)
        page.goto(report.as_uri())
        bottom = page.evaluate("document.getElementById('status').getBoundingClientRect().bottom")
        return page.screenshot(full_page=True, clip={"x": 0, "y": 0, "width": 1280, "height": bottom + 4})


if __name__ == "__main__":
    main()
