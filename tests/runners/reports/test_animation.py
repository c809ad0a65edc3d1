"""The captions of the animation of a run."""

import json
import re

import numpy as np
import pytest
from PIL import Image, PngImagePlugin

from nashgossip.runners import run_experiment, write_report
from nashgossip.runners.reports.animation import animate
from nashgossip.runners.runs.samples import read_story
from nashgossip.runners.runs.showing.story import _class_grid


@pytest.mark.parametrize(
    ("side", "caption", "brightness"),
    [(11, "class averages of generated images", 128), (12, "one generated image per class", 0)],
)
def test_the_caption_of_a_grid_states_whether_it_averages(side, caption, brightness):
    images = np.array([1, 0, 1, 0])[:, None, None] * np.ones((side, side))
    pixels, shows = _class_grid(images, np.array([0, 0, 1, 1]), np.array([0.5, 0.5]))
    assert (shows, pixels[0, 0, 0]) == (caption, brightness)


@pytest.mark.slow
def test_the_report_calls_tiny_digits_class_averages(tmp_path):
    run = tmp_path / "run"
    run_experiment("digits", settings=["runner=rounds", "play.moves=1", "play.baseline=false"], out=run)
    captions = re.findall(r'"shows": ?"([^"]*)"', write_report(run).read_text("utf-8"))
    assert captions == ["class averages of generated images"] * 2
    assert Image.open(animate(run)).n_frames == 2


def test_frames_of_earlier_versions_get_a_neutral_caption(tmp_path):
    about = PngImagePlugin.PngInfo()
    about.add_itxt("players", json.dumps(["a"]))
    (tmp_path / "story").mkdir()
    Image.new("RGB", (4, 4)).save(tmp_path / "story" / "0.png", pnginfo=about)
    assert [frame.shows for frame in read_story(tmp_path)] == ["summary of generated classes"]
