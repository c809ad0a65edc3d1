"""Data sets: the real files, damaged files, and downloads from a server of the test's own."""

import gzip
import hashlib
import io
import os
import struct
import subprocess
import sys
import zipfile
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pooch
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import nashgossip.games.data.sets.mnist as mnist_format
from nashgossip.games import Dataset, Space, Variable, load_dataset, split_dataset
from nashgossip.games.data import (
    DatasetCorrupt,
    DatasetNotFound,
    DatasetOptionError,
    load_digits,
    load_mnist_format,
    load_npz,
)
from nashgossip.games.data.sets.mnist import read_idx
from nashgossip.topology import UnknownNameError, trust

TRAIN_IMAGES, TRAIN_LABELS = "train-images-idx3-ubyte", "train-labels-idx1-ubyte"
TEST_IMAGES, TEST_LABELS = "t10k-images-idx3-ubyte", "t10k-labels-idx1-ubyte"


def idx(array: np.ndarray[Any, Any]) -> bytes:
    """`array`, of bytes, as an IDX file."""
    return bytes([0, 0, 8, array.ndim]) + struct.pack(f">{array.ndim}I", *array.shape) + array.tobytes()


def tiny(seed: int = 0, size: int = 3) -> dict[str, bytes]:
    """The four files of a data set in MNIST's format, 6 rows for training and 4 for tests."""
    rng = np.random.default_rng(seed)
    files = {}
    for images, labels, n in ((TRAIN_IMAGES, TRAIN_LABELS, 6), (TEST_IMAGES, TEST_LABELS, 4)):
        files[images] = idx(rng.integers(0, 256, (n, size, size + 1), dtype=np.uint8))
        files[labels] = idx(rng.integers(0, 10, n, dtype=np.uint8))
    return files


def write(folder: Path, files: dict[str, bytes], packed: bool = True) -> Path:
    folder.mkdir(parents=True, exist_ok=True)
    for name, content in files.items():
        path = folder / (f"{name}.gz" if packed else name)
        path.write_bytes(gzip.compress(content, mtime=0) if packed else content)
    return folder


@pytest.fixture(autouse=True)
def places(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Nothing outside `tmp_path` is looked at, and no published address is reached."""
    monkeypatch.delenv("NASHGOSSIP_DATA", raising=False)
    for variable in ("NO_PROXY", "no_proxy"):
        monkeypatch.setenv(variable, "127.0.0.1")
    monkeypatch.setattr(pooch, "os_cache", lambda project: tmp_path / "cache" / project)
    monkeypatch.setattr(mnist_format, "_SYSTEM", tmp_path / "system")
    for name, published in mnist_format.PUBLISHED.items():
        monkeypatch.setitem(mnist_format.PUBLISHED, name, replace(published, url="http://127.0.0.1:9/closed/"))
    return tmp_path


@pytest.fixture
def publish(monkeypatch: pytest.MonkeyPatch) -> Callable[[str, dict[str, bytes]], None]:
    """Makes these files the published ones of the data set of that name."""

    def make(name: str, files: dict[str, bytes]) -> None:
        md5 = {stem: hashlib.md5(gzip.compress(content, mtime=0)).hexdigest() for stem, content in files.items()}
        monkeypatch.setitem(mnist_format.PUBLISHED, name, replace(mnist_format.PUBLISHED[name], md5=md5))

    return make


def _real_root() -> Path | None:
    own = os.environ.get("NASHGOSSIP_DATA")
    beside = Path(__file__).parents[4].parent / "shared" / "data"
    places = ([Path(own) / "mnist"] if own else []) + [beside / "mnist"]
    return next((p for p in places if (p / f"{TRAIN_IMAGES}.gz").is_file()), None)


REAL = _real_root()
needs_mnist = pytest.mark.skipif(REAL is None, reason="MNIST's files are not here: set NASHGOSSIP_DATA")


# --- the digits


def test_digits_are_the_1797_scans() -> None:
    digits = load_digits()
    assert digits.name == "digits"
    assert digits.label == "label"
    assert digits.classes == 10
    assert len(digits) == 1797
    assert digits.batch.space == Space(
        (Variable("label", "categorical", categories=10), Variable("x", "real", (8, 8), low=0.0, high=1.0))
    )
    assert digits.batch["x"].max() == 1.0
    assert (digits.batch["x"] * 16 == np.round(digits.batch["x"] * 16)).all()
    assert np.bincount(digits.labels).tolist() == [178, 182, 177, 183, 181, 182, 181, 179, 174, 180]


@pytest.mark.parametrize("threshold", [0, 0.25, 0.5, 1.0])
def test_binarize_is_above_the_threshold(threshold: float) -> None:
    scans = load_digits().batch["x"]
    binary = load_digits(binarize=threshold).batch
    assert binary.space["x"] == Variable("x", "binary", (8, 8))
    np.testing.assert_array_equal(binary["x"], scans > threshold)


@pytest.mark.parametrize("threshold", [-0.1, 1.1, float("nan"), True, "half"])
def test_binarize_outside_its_range(threshold: Any) -> None:
    with pytest.raises(DatasetOptionError, match=r"binarize is .*, expected a threshold between 0 and 1"):
        load_digits(binarize=threshold)


@pytest.mark.slow
def test_importing_is_light() -> None:
    check = (
        "import sys, nashgossip.games.data.readers.arrays.npz, nashgossip.games.data.partition.splits;"
        "print([m for m in ('sklearn', 'pooch', 'requests', 'scipy') if m in sys.modules])"
    )
    done = subprocess.run([sys.executable, "-c", check], capture_output=True, text=True, check=True)
    assert done.stdout.strip() == "[]"


# --- by name


def test_load_dataset_by_name(places: Path) -> None:
    assert load_dataset("digits", binarize=0.5).batch == load_digits(binarize=0.5).batch
    root = write(places / "own", tiny())
    assert (
        load_dataset("mnist", root=root, part="test").batch == load_mnist_format("mnist", root=root, part="test").batch
    )


def test_a_trusted_module_may_hold_a_data_set_and_a_split(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "my_data.py").write_text(
        "import numpy as np\n"
        "from nashgossip.games.data import load_digits\n\n"
        "def zeros(*, binarize=0.5):\n    return load_digits(binarize=binarize)\n\n"
        "def halves(n, players, rng, *, step=2):\n    return [np.arange(k, n, step) for k in range(players)]\n",
        "utf-8",
    )
    monkeypatch.syspath_prepend(str(tmp_path))
    trust("my_data")
    digits = load_dataset("my_data:zeros", binarize=0.25)
    assert digits.batch == load_digits(binarize=0.25).batch
    shards = split_dataset(digits, 2, np.random.default_rng(0), kind="my_data:halves", holdout_fraction=0.0)
    assert [len(shard.train) for shard in shards] == [899, 898]


def test_unknown_names_suggest_the_nearest() -> None:
    with pytest.raises(UnknownNameError, match=r"unknown data set 'digit'; did you mean 'digits'\?"):
        load_dataset("digit")
    with pytest.raises(UnknownNameError, match="unknown data set in MNIST's format, 'mnits'; did you mean 'mnist'"):
        load_mnist_format("mnits")
    with pytest.raises(
        UnknownNameError, match=r"unknown option of data set 'digits', 'binarise'; did you mean 'binarize'"
    ):
        load_dataset("digits", binarise=0.5)
    with pytest.raises(UnknownNameError, match="unknown option of data set 'mnist', 'rot'; did you mean 'root'"):
        load_dataset("mnist", rot="x")
    with pytest.raises(UnknownNameError, match="unknown part 'tests'; did you mean 'test'"):
        load_mnist_format("mnist", part="tests")  # type: ignore[arg-type]


def test_base_url_must_be_an_address() -> None:
    with pytest.raises(DatasetOptionError, match="base_url is 'ftp://x', expected an address with http"):
        load_mnist_format("mnist", base_url="ftp://x")


def test_a_label_must_be_a_scalar_category() -> None:
    batch = load_digits().batch
    for label in ("x", "digit"):
        with pytest.raises(DatasetOptionError, match=f"label is '{label}', expected a scalar"):
            Dataset("d", batch, label)
    unlabelled = Dataset("d", batch)
    assert unlabelled.labels is None
    assert unlabelled.classes is None


# --- where the files are looked for


def first_pixel(dataset: Dataset) -> float:
    return float(dataset.batch["x"][0, 0, 0])


@pytest.mark.parametrize("packed", [True, False])
@pytest.mark.parametrize("part", ["train", "test", "all"])
def test_files_come_back_as_written(places: Path, packed: bool, part: Any) -> None:
    files = tiny()
    dataset = load_mnist_format("mnist", root=write(places / "own", files, packed), part=part)
    stems = {"train": [TRAIN_IMAGES], "test": [TEST_IMAGES], "all": [TRAIN_IMAGES, TEST_IMAGES]}[part]
    pixels = b"".join(files[stem][16:] for stem in stems)
    labels = b"".join(files[stem.replace("images-idx3", "labels-idx1")][8:] for stem in stems)
    assert (dataset.batch["x"] * 255).round().astype(np.uint8).tobytes() == pixels
    assert dataset.batch["label"].astype(np.uint8).tobytes() == labels
    assert dataset.batch["x"].shape[1:] == (3, 4)
    binary = load_mnist_format("mnist", root=places / "own", part=part, binarize=0.2)
    np.testing.assert_array_equal(binary.batch["x"], dataset.batch["x"] > 0.2)


def test_places_are_looked_at_in_order(
    places: Path, monkeypatch: pytest.MonkeyPatch, publish: Callable[..., None]
) -> None:
    three = {name: tiny(seed) for seed, name in enumerate(["own", "system", "cache"])}
    expected = {name: files[TRAIN_IMAGES][16] / 255 for name, files in three.items()}
    assert len(set(expected.values())) == 3
    monkeypatch.setenv("NASHGOSSIP_DATA", str(places / "own"))
    publish("mnist", three["cache"])
    folders = {
        "own": places / "own" / "mnist",
        "system": places / "system" / "mnist",
        "cache": places / "cache" / "nashgossip" / "mnist",
    }
    for name, folder in folders.items():
        write(folder, three[name])
    for name, folder in folders.items():
        assert first_pixel(load_mnist_format("mnist")) == expected[name]
        (folder / f"{TRAIN_LABELS}.gz").unlink()  # a folder counts only when it has all files
    with pytest.raises(DatasetNotFound):
        load_mnist_format("mnist")
    assert len(load_mnist_format("mnist", part="test")) == 4


def test_what_was_downloaded_must_have_the_published_checksum(places: Path, publish: Callable[..., None]) -> None:
    publish("mnist", tiny(0))
    write(places / "cache" / "nashgossip" / "mnist", tiny(1))
    with pytest.raises(DatasetNotFound, match=f"{TRAIN_IMAGES}.gz.* cannot be downloaded"):
        load_mnist_format("mnist")


def test_own_files_need_no_checksum(places: Path, publish: Callable[..., None]) -> None:
    publish("mnist", tiny(0))
    own = write(places / "own", tiny(1))
    assert first_pixel(load_mnist_format("mnist", root=own)) == tiny(1)[TRAIN_IMAGES][16] / 255


def test_the_folder_says_whose_files_they_are(places: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NASHGOSSIP_DATA", str(places / "own"))
    for seed, name in enumerate(("mnist", "fashion-mnist")):
        write(places / "own" / name, tiny(seed))
    for seed, name in enumerate(("mnist", "fashion-mnist")):
        for root in (None, places / "own", places / "own" / name):
            assert first_pixel(load_mnist_format(name, root=root)) == tiny(seed)[TRAIN_IMAGES][16] / 255


def test_images_are_cropped_and_reduced_to_means_of_areas(places: Path) -> None:
    images = np.zeros((2, 10, 10), np.uint8)
    images[0, 2:4, 4:6] = 200  # one pixel of the small image
    images[1, 2, 4] = 200  # a quarter of it
    own = write(places / "own", {**tiny(), TRAIN_IMAGES: idx(images), TRAIN_LABELS: idx(np.zeros(2, np.uint8))})
    small = load_mnist_format("mnist", root=own, part="train", crop=2, size=3).batch["x"]
    assert small.shape == (2, 3, 3)
    expected = np.zeros((2, 3, 3))
    expected[:, 0, 1] = 200 / 255, 50 / 255
    np.testing.assert_allclose(small, expected)
    uneven = load_mnist_format("mnist", root=own, part="train", size=3).batch["x"]
    np.testing.assert_allclose(uneven.mean(axis=(1, 2)), images.mean(axis=(1, 2)) / 255, atol=0.5 / 255)
    for options in ({"crop": 5}, {"crop": -1}, {"size": 0}, {"size": 11}, {"crop": 2, "size": 7}):
        with pytest.raises(DatasetOptionError, match=r"(crop|size) is .*, expected"):
            load_mnist_format("mnist", root=own, part="train", **options)  # type: ignore[arg-type]


def test_an_explicit_root_is_the_only_place(places: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NASHGOSSIP_DATA", str(write(places / "own", tiny())))
    with pytest.raises(DatasetNotFound, match=r"are not in .*empty.mnist .*needed: train-images-idx3-ubyte.gz"):
        load_mnist_format("mnist", root=places / "empty")


# --- downloads


def test_no_network_names_every_way_out(places: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NASHGOSSIP_DATA", str(places / "own"))
    with pytest.raises(DatasetNotFound) as caught:
        load_mnist_format("fashion-mnist")
    message = str(caught.value)
    for place in (places / "own" / "fashion-mnist", places / "cache", places / "system"):
        assert str(place) in message
    assert "cannot be downloaded from http://127.0.0.1:9/closed/" in message
    assert "set NASHGOSSIP_DATA to a folder that has them in its subfolder fashion-mnist" in message
    assert "install Debian's package dataset-fashion-mnist" in message
    assert "or connect to the network once" in message
    with pytest.raises(DatasetNotFound, match="its subfolder mnist, or connect to the network once"):
        load_mnist_format("mnist")


def test_download_with_the_right_checksum(
    places: Path, serve: Callable[[Path], str], publish: Callable[..., None]
) -> None:
    publish("mnist", tiny())
    url = serve(write(places / "server", tiny()))
    dataset = load_mnist_format("mnist", base_url=url)
    assert dataset.batch == load_mnist_format("mnist", root=places / "server").batch
    assert load_mnist_format("mnist").batch == dataset.batch  # from the cache, at a closed address


def test_download_with_a_wrong_checksum(
    places: Path, serve: Callable[[Path], str], publish: Callable[..., None]
) -> None:
    publish("mnist", tiny(0))
    url = serve(write(places / "server", tiny(1)))
    with pytest.raises(DatasetCorrupt, match=rf"from {url} does not have the published checksum .*{TRAIN_IMAGES}.gz"):
        load_mnist_format("mnist", base_url=url)
    assert not list((places / "cache").rglob("*.*"))  # nothing stays behind


def test_a_damaged_download_is_replaced(
    places: Path, serve: Callable[[Path], str], publish: Callable[..., None]
) -> None:
    publish("mnist", tiny(0))
    cached = write(places / "cache" / "nashgossip" / "mnist", tiny(0))
    (cached / f"{TEST_LABELS}.gz").write_bytes(b"damaged")
    url = serve(write(places / "server", tiny(0)))
    assert len(load_mnist_format("mnist", base_url=url)) == 10
    assert len(load_mnist_format("mnist")) == 10


def test_a_server_without_the_file(places: Path, serve: Callable[[Path], str]) -> None:
    (places / "server").mkdir()
    with pytest.raises(DatasetNotFound, match="HTTPError: 404"):
        load_mnist_format("mnist", base_url=serve(places / "server"))


# --- damaged files


HEADER = bytes([0, 0, 8, 1, 0, 0, 0, 3])


@pytest.mark.parametrize(
    ("content", "message"),
    [
        *((start, "magic number") for start in (b"", b"<htm", bytes([0, 0, 7, 1]), bytes([0, 0, 8, 0]))),
        (HEADER[:6], "do not fit its shape"),
        (bytes([0, 0, 8, 1, 0, 0, 0, 0]), "do not fit its shape"),
        (HEADER + b"ab", r"has 10 bytes, which do not fit its shape \[3\]"),
        (HEADER + b"abcd", "has 12 bytes"),
    ],
)
@pytest.mark.parametrize("packed", [True, False])
def test_damaged_idx_files_say_what_was_expected(tmp_path: Path, content: bytes, message: str, packed: bool) -> None:
    path = tmp_path / "file"
    path.write_bytes(gzip.compress(content) if packed else content)
    with pytest.raises(DatasetCorrupt, match=message) as caught:
        read_idx(path)
    assert str(path) in str(caught.value)


def flip(packed: bytes, at: int) -> bytes:
    return packed[:at] + bytes([packed[at] ^ 0xFF]) + packed[at + 1 :]


@pytest.mark.parametrize("damage", [lambda z: z[:-9], lambda z: z[:3], lambda z: flip(z, -6), lambda z: flip(z, 12)])
def test_damaged_gzip_files(tmp_path: Path, damage: Callable[[bytes], bytes]) -> None:
    content = idx(np.random.default_rng(0).integers(0, 256, 5000, dtype=np.uint8))
    path = tmp_path / "file.gz"
    path.write_bytes(damage(gzip.compress(content)))
    with pytest.raises(DatasetCorrupt, match=r"file.gz is a damaged gzip file .*; download it again"):
        read_idx(path)


def test_a_promise_of_terabytes_takes_no_memory(tmp_path: Path) -> None:
    import tracemalloc

    path = tmp_path / "file.gz"
    path.write_bytes(gzip.compress(bytes([0, 0, 8, 3]) + b"\x00\xff\xff\xff" * 3 + b"abc"))
    tracemalloc.start()
    try:
        with pytest.raises(DatasetCorrupt):
            read_idx(path)
        assert tracemalloc.get_traced_memory()[1] < 1 << 22
    finally:
        tracemalloc.stop()


def test_missing_idx_file(tmp_path: Path) -> None:
    with pytest.raises(DatasetNotFound, match="none.gz cannot be read: No such file"):
        read_idx(tmp_path / "none.gz")


@settings(max_examples=50, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(st.data())
def test_any_damage_is_either_harmless_or_named(tmp_path: Path, data: st.DataObject) -> None:
    content = gzip.compress(tiny()[TEST_IMAGES], mtime=0) if data.draw(st.booleans()) else tiny()[TEST_IMAGES]
    start = data.draw(st.integers(0, len(content)))
    stop = data.draw(st.integers(start, len(content)))
    (tmp_path / "file").write_bytes(content[:start] + data.draw(st.binary(max_size=8)) + content[stop:])
    with suppress(DatasetCorrupt):
        assert read_idx(tmp_path / "file").size >= 1


def test_files_that_do_not_fit_together(places: Path) -> None:
    def load(**changed: np.ndarray[Any, Any]) -> None:
        files = tiny()
        names = {"images": TRAIN_IMAGES, "labels": TRAIN_LABELS}
        files |= {names[name]: idx(array) for name, array in changed.items()}
        load_mnist_format("mnist", root=write(places / "own", files))

    ok = np.zeros((6, 3, 4), np.uint8)
    load(images=ok)
    with pytest.raises(DatasetCorrupt, match=rf"{TRAIN_IMAGES}.gz has the shape \(5, 3, 4\) and .*gz \(6,\)"):
        load(images=ok[:5])
    with pytest.raises(DatasetCorrupt, match=rf"{TRAIN_IMAGES}.gz has the shape \(3, 4\)"):
        load(images=ok[0])
    with pytest.raises(DatasetCorrupt, match=rf"{TRAIN_LABELS}.gz \(6, 3, 4\)"):
        load(labels=ok)
    with pytest.raises(DatasetCorrupt, match=f"{TRAIN_LABELS}.gz .* label from 0 to 9"):
        load(labels=np.full(6, 10, np.uint8))
    with pytest.raises(DatasetCorrupt, match="in .*own differ in size"):
        load(images=np.zeros((6, 3, 5), np.uint8))


def test_damaged_labels_are_reported_not_passed_over(places: Path) -> None:
    own = write(places / "own", tiny())
    (own / f"{TRAIN_LABELS}.gz").write_bytes(gzip.compress(tiny()[TRAIN_LABELS])[:-9])
    with pytest.raises(DatasetCorrupt, match=f"{TRAIN_LABELS}.gz is a damaged gzip file"):
        load_mnist_format("mnist", root=own)


# --- the real files


@pytest.mark.slow
@needs_mnist
def test_real_mnist() -> None:
    assert REAL is not None
    labels = {TRAIN_LABELS: "a25bea736e30d166cdddb491f175f624", TEST_LABELS: "27ae3e4e09519cfbb04c329615203637"}
    for stem, md5 in labels.items():  # unpacked, for some collections pack them anew
        assert hashlib.md5(gzip.decompress((REAL / f"{stem}.gz").read_bytes())).hexdigest() == md5
    train = load_mnist_format("mnist", root=REAL, part="train", binarize=0.5)
    assert train.batch["x"].shape == (60000, 28, 28)
    assert np.bincount(train.labels).tolist() == [5923, 6742, 5958, 6131, 5842, 5421, 5918, 6265, 5851, 5949]
    test = load_mnist_format("mnist", root=REAL, part="test")
    assert test.batch["x"].shape == (10000, 28, 28)
    assert test.batch["x"].mean() == pytest.approx(0.1325, abs=1e-4)
    both = load_mnist_format("mnist", root=REAL, binarize=0.5)
    assert len(both) == 70000
    np.testing.assert_array_equal(both.labels[60000:], test.labels)


# --- a user's own arrays


def test_npz_variables_follow_the_types(tmp_path: Path) -> None:
    path = tmp_path / "own.npz"
    arrays = {
        "flag": np.array([True, False]),
        "pixels": np.array([[0, 1, 1], [1, 0, 0]], np.uint8),
        "bytes": np.array([3, 200], np.uint8),
        "visits": np.array([[4], [0]], np.int16),
        "height": np.array([1.5, -2.0], np.float32),
        "species": np.array([2, 0], np.uint16),
    }
    np.savez_compressed(path, **arrays)  # type: ignore[arg-type]
    dataset = load_npz(path, label="species")
    assert dataset.name == "own"
    assert dataset.label == "species"
    assert set(dataset.batch.space) == {
        Variable("flag", "binary"),
        Variable("pixels", "binary", (3,)),
        Variable("bytes", "count"),
        Variable("visits", "count", (1,)),
        Variable("height", "real"),
        Variable("species", "categorical", categories=3),
    }
    for name, array in arrays.items():
        np.testing.assert_array_equal(dataset.batch[name], array)
    assert load_npz(path).label is None
    assert load_npz(path).batch.space["species"].kind == "count"


@pytest.mark.parametrize(
    ("arrays", "label", "message"),
    [
        ({"x": np.array([2**63], np.uint64)}, None, "'x' holds .* expected counts"),
        ({"x": np.array(3.0)}, None, r"'x' has shape \(\) and dtype float64, expected rows of booleans"),
        ({"x": np.empty((0, 2))}, None, r"'x' has shape \(0, 2\)"),
        ({"x": np.array([1j])}, None, "dtype complex128"),
        ({"x": np.array([np.nan])}, None, "'x' holds only NaN or empty strings; leave it out"),
        ({"x": np.zeros(2), "y": np.zeros(3)}, None, "arrays differ in their number of rows"),
        (
            {"x": np.array([0.0, 1.5])},
            "x",
            r"'x' cannot be the label, expected strings or integers 0, 1, …",
        ),
        ({"x": np.array([[0, 1]])}, "x", "expected one value in each row"),
        ({"x": np.array([0, -1])}, "x", "'x' cannot be the label"),
        ({}, None, "holds no array"),
        ({"x": np.array([object()])}, None, "is not an archive of plain arrays from numpy.savez"),
    ],
)
def test_npz_arrays_that_are_no_variables(
    tmp_path: Path, arrays: dict[str, Any], label: str | None, message: str
) -> None:
    path = tmp_path / "own.npz"
    np.savez(path, **arrays)
    with pytest.raises(DatasetCorrupt, match=message) as caught:
        load_npz(path, label)
    assert str(path) in str(caught.value)


def test_negative_integers_are_read_and_huge_ones_refused(tmp_path: Path) -> None:
    path = tmp_path / "own.npz"
    np.savez(path, x=np.array([1, -3]))
    assert load_npz(path).notes == ("x: integers from -3 to 1",)
    np.savez(path, x=np.array([1, 2**63], np.uint64))
    with pytest.raises(DatasetCorrupt, match=r"'x' holds numbers beyond 2\^63, expected counts; save it as floats"):
        load_npz(path)


def test_npz_labels_may_have_classes_that_these_rows_lack(tmp_path: Path) -> None:
    path = tmp_path / "own.npz"
    np.savez(path, c=np.array([0, 2]), x=np.zeros(2))
    assert load_npz(path, "c").classes == load_npz(path, "c", classes=3).classes == 3
    wide = load_npz(path, "c", classes=5)
    assert wide.classes == 5
    assert wide.labels is not None
    assert wide.labels.tolist() == [0, 2]
    with pytest.raises(DatasetOptionError, match=r"classes is 2, but label 'c' in .*own.npz needs 3; increase classes"):
        load_npz(path, "c", classes=2)
    for label, classes in ((None, 3), ("c", 2.5)):
        with pytest.raises(DatasetOptionError, match="expected a number of categories of a label that is named"):
            load_npz(path, label, classes=classes)  # type: ignore[arg-type]


def test_npz_requests_that_are_wrong(tmp_path: Path) -> None:
    np.savez(tmp_path / "own.npz", label=np.array([0, 1]))
    with pytest.raises(UnknownNameError, match=r"unknown array in .*own.npz, 'labels'; did you mean 'label'\?"):
        load_npz(tmp_path / "own.npz", "labels")
    with pytest.raises(DatasetNotFound, match="none.npz cannot be read: No such file"):
        load_npz(tmp_path / "none.npz")
    np.save(tmp_path / "bare.npy", np.zeros(3))
    with pytest.raises(DatasetCorrupt, match="bare.npy is not an archive .*it holds one bare array"):
        load_npz(tmp_path / "bare.npy")
    with zipfile.ZipFile(tmp_path / "text.npz", "w") as archive:
        archive.writestr("notes.txt", "hello")
    with pytest.raises(DatasetCorrupt, match="text.npz is not an archive .*other members"):
        load_npz(tmp_path / "text.npz")


def test_npz_that_promises_terabytes(tmp_path: Path) -> None:
    header = io.BytesIO()
    np.lib.format.write_array_header_1_0(header, {"descr": "<f8", "fortran_order": False, "shape": (1 << 50,)})
    with zipfile.ZipFile(tmp_path / "big.npz", "w") as archive:
        archive.writestr("x.npy", header.getvalue() + b"abc")
    with pytest.raises(DatasetCorrupt, match="big.npz is not an archive .* or is damaged"):
        load_npz(tmp_path / "big.npz")


@pytest.mark.parametrize(
    ("shape", "white"),
    [((6, 3, 2), np.uint8(255)), ((6, 3, 2), np.uint16(65535)), ((6, 3, 2), 1.0), ((6, 6), np.uint8(255))],
)
def test_npz_images_become_bits(tmp_path: Path, shape: tuple[int, ...], white: Any) -> None:
    shades = np.random.default_rng(3).random(shape)
    pixels = (shades * white).astype(np.asarray(white).dtype)
    np.savez(tmp_path / "own.npz", x=pixels, age=np.array([30, 41, 52, 63, 74, 85], np.uint8))
    found = load_npz(tmp_path / "own.npz", binarize=0.25)
    assert found.batch.space["x"].kind == "binary"
    np.testing.assert_array_equal(found.batch["x"], pixels / white > 0.25)
    assert found.batch["age"].tolist() == [30, 41, 52, 63, 74, 85]
    assert found.notes == ("x: 0 or 1", "age: counts up to 85")


def test_npz_bits_need_images(tmp_path: Path) -> None:
    np.savez(tmp_path / "own.npz", label=np.array([0, 1], np.uint8), height=np.array([1.7, 1.8]))
    with pytest.raises(
        DatasetOptionError, match="binarize is 0.5, but .*own.npz holds no images of bytes or of values"
    ):
        load_npz(tmp_path / "own.npz", "label", binarize=0.5)


@pytest.mark.parametrize("kind", ["U", "S"])
def test_npz_texts_are_classes_by_name_and_empty_ones_are_none(tmp_path: Path, kind: str) -> None:
    np.savez(tmp_path / "own.npz", site=np.array(["york", "", "bath", "None"], kind), x=[1.0, np.nan, 3.0, 2.0])
    found = load_npz(tmp_path / "own.npz", "site")
    assert found.gaps is not None
    assert found.gaps[:, 0].tolist() == [False, True, False, False]
    assert found.notes == (
        "site: 3 categories (None as 0, bath as 1, york as 2), 1 missing",
        "x: real values, 2 ± 0.816, 1 missing",
    )
    assert found.columns[0].cells(found.batch["site"], found.gaps[:, 0]) == ["york", None, "bath", "None"]


@settings(max_examples=50, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(st.data())
def test_any_damage_to_npz_is_either_harmless_or_named(tmp_path: Path, data: st.DataObject) -> None:
    buffer = io.BytesIO()
    np.savez(buffer, x=np.arange(6.0), label=np.arange(6))
    content = buffer.getvalue()
    start = data.draw(st.integers(0, len(content)))
    stop = data.draw(st.integers(start, min(len(content), start + 40)))
    (tmp_path / "own.npz").write_bytes(content[:start] + data.draw(st.binary(max_size=8)) + content[stop:])
    with suppress(DatasetCorrupt):
        assert len(load_npz(tmp_path / "own.npz")) >= 1


def test_fit_and_validation_divide_the_training_rows(places: Path) -> None:
    root = write(places / "own", tiny())
    train, fit, validation = (load_mnist_format("mnist", root=root, part=p) for p in ("train", "fit", "validation"))
    assert (fit.batch, validation.batch) == (train.batch.select(slice(5)), train.batch.select(slice(5, 6)))


def test_downsampled_images_are_read_again_when_their_file_changes(places: Path) -> None:
    def load(seed: int) -> Any:
        return load_mnist_format("mnist", root=write(places / "own", tiny(seed), packed=False), size=2).batch

    assert load(0) == load(0) != load(1)
