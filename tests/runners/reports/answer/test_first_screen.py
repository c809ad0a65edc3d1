"""The first screen of a report in a browser gives the answer. Screenshots are left in pytest's temporary folder."""

import re

import numpy as np
import pytest
from sklearn.datasets import load_digits

from nashgossip import run_data
from nashgossip.runners import run_experiment, write_report

from ....browsers import open_page
from ...cli.pictures import no_layout as no_layout
from .experiments import ASYNCHRONOUS, IMAGES, TABLE, language, sites

SCREEN = {"width": 1280, "height": 800}


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("plan", "opening", "theory"),
    [
        pytest.param(IMAGES, "Mean accuracy", "distance (MMD)", id="images"),
        pytest.param(TABLE, "Mean accuracy", "distance (MMD)", id="table"),
        pytest.param(ASYNCHRONOUS, "Mean accuracy", "agrees", id="asynchronous"),
    ],
)
def test_first_screen_gives_the_answer(browser, tmp_path, plan, opening, theory):
    report = write_report(run_experiment(plan, {"after_play": ["plots"]}, out=tmp_path / "run"))
    page, seen = open_page(browser, report.as_uri(), viewport=SCREEN)
    page.wait_for_function("document.querySelector('#when').textContent !== ''")
    page.screenshot(path=tmp_path / f"first-screen-{plan['name']}.png")

    scores = page.locator("#scores").bounding_box()
    assert scores["y"] + scores["height"] <= SCREEN["height"]
    curve = page.locator("#convergence").bounding_box()
    assert curve["x"] > scores["x"] + scores["width"]
    assert curve["y"] + curve["height"] <= SCREEN["height"]
    assert page.locator("#convergence path").count() > 0
    if plan is IMAGES:
        assert page.locator("#samples img").bounding_box()["y"] < SCREEN["height"] - 150
    assert page.locator("#status").bounding_box()["width"] > 1100
    assert page.eval_on_selector("#answer .scroll", "box => box.scrollWidth <= box.clientWidth")
    text = " ".join(page.inner_text("#answer").split())
    opening += r" for the overall population \((test|all held-out) rows\)"
    assert re.match(rf"{opening}: [\d.]+ [%a-z ]+ with the exchange, [\d.]+ (% )?alone", text)
    assert re.search(r"cost \d+ moves of all players and \d+ messages \([\d.]+ [kM]B\) in [\d.]+ s", text)
    assert page.locator("#scores .site circle.played").count() == 3
    assert page.locator("#other-scores .site circle.played").count() == 3
    assert f"theory {theory}" in text
    assert all(panel.locator("path").count() for panel in page.locator(".panels svg:visible").all())
    if plan["play"]["moves"] == 1:
        assert page.text_content("#when") == "1 round"
    assert seen.complaints == []


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize("players", [2, 100])
def test_chart_fits_the_first_screen_and_a_narrow_window(browser, tmp_path, players):
    plan = sites(tmp_path, ["yes", "no", "no"] * 12 * players, ["yes", "no"] * 20, players)
    report = write_report(run_experiment(plan, out=tmp_path / "run"))
    page, _ = open_page(browser, report.as_uri(), viewport=SCREEN)
    box = page.locator("#scores").bounding_box()
    assert box["y"] + box["height"] <= SCREEN["height"]
    assert page.locator("#scores .name", has_text="<b>Hospital").count() == players

    page, _ = open_page(browser, report.as_uri(), viewport={"width": 360, "height": 700})
    assert page.evaluate("document.documentElement.scrollWidth") == 360
    assert page.locator("#scores .site svg").first.bounding_box()["width"] >= 120


@pytest.mark.slow
def test_first_screen_of_texts_has_generated_texts_and_their_sources(browser, tmp_path):
    report = write_report(run_experiment(language(tmp_path), out=tmp_path / "run"))
    page, seen = open_page(browser, report.as_uri(), viewport=SCREEN)
    assert page.inner_text(".answer").startswith("Distance to the pooled data")
    assert page.locator("#excerpts tbody tr").count() == 3
    sources = page.locator("#mixing .shaded").first.bounding_box()
    assert sources["y"] + sources["height"] <= SCREEN["height"]
    assert seen.complaints == []


class Grey:
    """A generator that ignores its data."""

    def fit(self, x):
        self.shape = x.shape[1:]

    def sample(self, n):
        return np.full((n, *self.shape), 0.5)


@pytest.mark.slow
def test_a_poor_generator_has_one_headline_its_failed_check_and_undistorted_samples(browser, tmp_path):
    digits = load_digits()
    data = {"x": digits.images / 16, "site": digits.target}
    settings = {"model.kind": Grey, "play.moves": 2, "play.samples": 200, "after_play": ["plots", "report"]}
    run = run_data(data, player="site", graph="ring", settings=settings, out=tmp_path / "run", progress=False)
    for screen in (SCREEN, {"width": 360, "height": 700}):
        page, _ = open_page(browser, (run.folder / "report.html").as_uri(), viewport=screen)
        assert ". " not in page.inner_text(".answer")
        failed = page.locator("#failed").bounding_box()
        assert failed["y"] + failed["height"] <= screen["height"]
        assert page.eval_on_selector("#samples img", "image => getComputedStyle(image).objectFit") == "contain"
        assert page.evaluate("document.documentElement.scrollWidth") == screen["width"]
