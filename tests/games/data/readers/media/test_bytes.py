"""Images of bytes are converted to floats only when they are needed, and then to the same floats."""

import io
import tracemalloc

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from nashgossip.games import Space, Variable
from nashgossip.games.data.dataset import renamed, values_by_name
from nashgossip.games.data.preprocessing.classes import with_classes, without_label
from nashgossip.games.data.preprocessing.encoders.encoder import Encoder, _known_features, load_encoder
from nashgossip.games.data.preprocessing.matching import with_same_words
from nashgossip.games.data.readers.arrays.npz import load_npz
from nashgossip.games.data.readers.media.folders import load_folder
from nashgossip.games.data.readers.media.paired import dataset_of_paired
from nashgossip.games.data.readers.media.parquet_images import load_parquet_images
from nashgossip.games.data.readers.media.variables import with_encoders
from nashgossip.games.data.sources.cells import read_cells
from nashgossip.games.data.values import batch_with_gaps
from nashgossip.games.space import batch_with_pixels
from nashgossip.games.variables.pixels import Pixels
from nashgossip.games.variables.variable import BatchError

IMAGES = np.random.default_rng(0).integers(256, size=(12, 20, 20), dtype=np.uint8)
LABELS = np.repeat(["a", "b"], 6)


@pytest.fixture(autouse=True)
def _own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    _known_features.cache_clear()


def png(pixels):
    Image.fromarray(pixels).save(stream := io.BytesIO(), "PNG")
    return stream.getvalue()


def write_folder(folder, images=IMAGES):
    paths = [folder / label / f"{k:02}.png" for k, label in enumerate(LABELS)]
    for path, image in zip(paths, images, strict=True):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(png(image))
    return paths


def archive(folder, x=IMAGES, label=LABELS, **options):
    np.savez(folder / "d.npz", x=x, label=label)
    return load_npz(folder / "d.npz", "label", **options)


def loaded(container, folder):
    if container == "npz":
        return archive(folder)
    if container == "parquet":
        pd.DataFrame({"image": list(map(png, IMAGES)), "label": LABELS}).to_parquet(folder / "d.parquet")
        return load_parquet_images(folder / "d.parquet")
    paths = write_folder(folder / "images")
    if container == "paths":
        pd.DataFrame({"x": paths, "label": LABELS}).to_csv(folder / "d.csv", index=False)
        return dataset_of_paired(read_cells(folder / "d.csv"), folder, "label", encoders={})
    return load_folder("image", folder / "images")


def peak_bytes(work):
    tracemalloc.start()
    try:
        work()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("container", ["npz", "parquet", "paths", "folder"])
def test_bytes_pass_through_preprocessing(tmp_path, container):
    data = loaded(container, tmp_path)
    wider = with_classes(data, "label", ["a", "b", "c"])
    results = [
        wider,
        without_label(data),
        renamed(data, "label", "kind"),
        with_same_words([data, wider])[0],
    ]
    assert all(isinstance(one.batch.compact["x"], Pixels) for one in results)
    assert np.shares_memory(
        batch_with_gaps(list(values_by_name(data).values()))[0].compact["x"].levels, data.batch.compact["x"].levels
    )
    for one in results:
        np.testing.assert_array_equal(one.batch["x"], IMAGES / 255)


def test_bytes_and_floats_share_their_cached_features(tmp_path, capsys):
    encoders = {"x": load_encoder("patches")}
    of_floats = with_encoders(archive(tmp_path, IMAGES / 255), encoders)
    assert "encoding x" in capsys.readouterr().err
    assert with_encoders(archive(tmp_path), encoders).batch == of_floats.batch
    assert "encoding x" not in capsys.readouterr().err


@pytest.mark.parametrize("public", [False, True])
def test_only_public_features_outlast_the_process(tmp_path, capsys, public):
    encoders = {"x": load_encoder("patches")}
    first = with_encoders(archive(tmp_path), encoders, public=public)
    assert (tmp_path / "cache").exists() == public
    capsys.readouterr()
    _known_features.cache_clear()
    assert with_encoders(archive(tmp_path), encoders, public=public).batch == first.batch
    assert ("encoding x" in capsys.readouterr().err) != public


def test_encoding_and_binarising_need_less_memory_than_the_floats(tmp_path):
    images = np.random.default_rng(1).integers(256, size=(400, 64, 64), dtype=np.uint8)
    labels = np.arange(400) % 2
    means = Encoder("means", lambda some: [[image.mean()] for image in some], load_encoder("patches").code)
    data = archive(tmp_path, images, labels)
    assert peak_bytes(lambda: with_encoders(data, {"x": means})) < 4 * images.size
    np.testing.assert_allclose(with_encoders(data, {"x": means}).batch["x"][:, 0], images.mean((1, 2)) / 255, 1e-6)
    assert peak_bytes(lambda: load_npz(tmp_path / "d.npz", "label", binarize=0.5)) < 6 * images.size


def test_one_image_with_16_bits_keeps_its_precision_among_bytes(tmp_path):
    deep = IMAGES[5].astype(np.uint16) * 200
    write_folder(tmp_path / "images", [*IMAGES[:5], deep, *IMAGES[6:]])
    expected = IMAGES / 255
    expected[5] = deep / 65535
    np.testing.assert_array_equal(load_folder("image", tmp_path / "images").batch["x"], expected)


def test_a_missing_path_leaves_the_other_images_as_bytes(tmp_path):
    paths = write_folder(tmp_path / "images")
    pd.DataFrame({"x": [None, *paths[1:]], "label": LABELS}).to_csv(tmp_path / "d.csv", index=False)
    data = dataset_of_paired(read_cells(tmp_path / "d.csv"), tmp_path, "label", encoders={})
    np.testing.assert_array_equal(data.batch.compact["x"].levels, [0 * IMAGES[0], *IMAGES[1:]])
    features = with_encoders(data, {"x": load_encoder("patches")}).batch["x"]
    np.testing.assert_array_equal(features[1:], load_encoder("patches").function(IMAGES[1:] / 255))


def test_all_bytes_are_checked_against_narrow_bounds():
    space = Space((Variable("x", "real", high=0.5),))
    with pytest.raises(BatchError, match="above"):
        batch_with_pixels(space, {"x": Pixels(np.uint8([0, 255]))})
