"""The encoder `patches` is one fixed function of an image, however that image is stored."""

import hashlib
import json
import tracemalloc
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from nashgossip.games.data.preprocessing.encoders.encoder import load_encoder
from nashgossip.games.data.preprocessing.encoders.patches import FILTERS_FILE, Patches
from nashgossip.games.data.readers.media.values import RawValues
from nashgossip.games.metadata.same_encoders import EncoderError
from nashgossip.runners import build_game, classify, load_experiment, run_experiment

LABELS = np.repeat([0, 1], 6)


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def noise(*shape):
    return np.random.default_rng(0).integers(0, 256, shape, np.uint8)


def stripes(side):
    """Returns random stripes, which are horizontal in class 0 and vertical in class 1."""
    images = noise(len(LABELS), side, 1).repeat(side, axis=2)
    return np.where(LABELS[:, None, None], images.mT, images)


def as_arrays(images):
    np.savez("rows.npz", x=images, label=LABELS)
    return {"source": "npz", "file": "rows.npz", "label": "label"}


def as_folder(images):
    for k, image in enumerate(images):
        file = Path(f"images/{LABELS[k]}/{k:02}.png")
        file.parent.mkdir(parents=True, exist_ok=True)
        Image.fromarray(image).save(file)
    return {"source": "images", "file": "images"}


def as_parquet(images):
    as_folder(images)
    cells = [file.read_bytes() for file in sorted(Path("images").rglob("*.png"))]
    pd.DataFrame({"image": cells, "label": LABELS}).to_parquet("rows.parquet")
    return {"source": "images", "file": "rows.parquet", "label": "label"}


def experiment(source):
    split = {"kind": "label", "options": {"classes_per_player": 1}}
    return {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": {**source, "holdout": 0, "encoders": {"x": "patches"}, "split": split},
        "play": {"runner": "rounds", "moves": 1, "samples": 20, "measure": 0},
    }


def features(source):
    return build_game(load_experiment(experiment(source))).specs[0].parts[0]["x"]


def test_the_features_never_change():
    image = np.arange(3 * 45 * 29).reshape(3, 45, 29) ** 2 % 251 / 255
    digest = hashlib.sha256(Patches()([image]).astype("<f4").tobytes()).hexdigest()
    assert digest[:16] == "8f6230f7c7ea7215", "stored runs depend on these features; add another encoder instead"


def test_all_sums_are_exact_in_float32():
    filters = np.array(json.loads(FILTERS_FILE.read_text())["filters"])
    assert filters.dtype.kind == "i"
    assert not filters.sum(axis=1).any()
    assert 255 * abs(filters).sum(axis=1).max() < 2**24
    largest_response = np.linalg.norm(filters, axis=1).max() * np.sqrt(75)  # by the Cauchy-Schwarz inequality
    assert 64 * 64 * largest_response < 2**24


def test_images_of_any_size_are_encoded_independently():
    images = [noise(*shape) / 255 for shape in [(1, 1), (2, 300), (3, 31, 17), (50, 70, 4), (9, 9, 1)]]
    together = Patches()(images)
    assert together.shape == (5, 1024)
    assert np.isfinite(together).all()
    np.testing.assert_array_equal(together, [Patches()([image])[0] for image in images])


def test_a_large_image_is_reduced_to_size_with_little_memory():
    small = noise(3, 32, 32) / 255
    large = small.repeat(20, axis=1).repeat(30, axis=2)
    tracemalloc.start()
    try:
        found = Patches()([large] * 3)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak < large.nbytes
    np.testing.assert_array_equal(found[:1], Patches()([small]))
    assert (found[:1] != Patches(size=64)([large])).any()


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("channels", [(), (3,), (4,)], ids=["grey", "RGB", "RGBA"])
def test_all_sources_give_the_same_features(channels):
    images = noise(len(LABELS), 18, 20, *channels)
    expected = features(as_folder(images))
    np.testing.assert_array_equal(features(as_parquet(images)), expected)
    np.testing.assert_array_equal(features(as_arrays(images)), expected)
    if channels:
        images = np.moveaxis(images, 3, 1)
    np.testing.assert_array_equal(features(as_arrays(images / np.float32(255))), expected)


@pytest.mark.slow
def test_a_stored_run_classifies_files_of_another_size():
    run_experiment(experiment(as_arrays(stripes(24))), out="run")
    as_folder(stripes(40))
    np.testing.assert_array_equal(classify("run", "images", player=0).to_numpy().argmax(axis=1), LABELS)


@pytest.mark.parametrize(
    ("array", "message"),
    [
        (255 * np.eye(8), "fails on row 1 .*pixels are from 0 to 255, expected 0 to 1; divide them"),
        (np.zeros((5, 8, 8)), "takes image data, but x holds array data"),
        (np.zeros(64), "takes image data, but x holds array data"),
    ],
)
def test_other_arrays_are_refused(array, message):
    with pytest.raises(EncoderError, match=message):
        load_encoder("patches").encode("x", RawValues("array", [array], lambda _: "row 1"))


@pytest.mark.parametrize("size", [15, 129, 32.5, None])
def test_an_invalid_size_is_refused(size):
    with pytest.raises(EncoderError, match="a whole number from 16 to 128"):
        load_encoder({"kind": "patches", "options": {"size": size}})
