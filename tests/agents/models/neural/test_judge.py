"""The judge: right on digits it has not seen, one seed one judge, and a cache that is fast and not gullible."""

from pathlib import Path
from typing import Any

import numpy as np
import pytest
import torch

from nashgossip.agents.models.neural import Judge, JudgeError, frechet_distance
from nashgossip.agents.models.neural.judge import two_sample_test
from nashgossip.games import Dataset, load_dataset
from nashgossip.games.data import DatasetNotFound, load_digits


@pytest.fixture(scope="module")
def digits() -> Dataset:
    return load_digits()


@pytest.fixture(scope="module")
def judge(digits: Dataset) -> Judge:
    return trained(digits)


def trained(digits: Dataset, seed: int = 0, epochs: int | None = None, rows: int = 1797) -> Judge:
    return Judge.train(digits.batch["x"][:rows], np.asarray(digits.labels)[:rows], classes=10, seed=seed, epochs=epochs)


def images(n: int, rows: int, columns: int, seed: int = 0) -> tuple[Any, Any]:
    """Images of three classes: a bright upper half, a bright lower half, and neither, in noise."""
    rng = np.random.default_rng(seed)
    labels = rng.integers(3, size=n)
    made = rng.normal(0.0, 0.3, (n, rows, columns))
    made[labels == 0, : rows // 2] += 1
    made[labels == 1, rows // 2 :] += 1
    return made, labels


# --- what it says --------------------------------------------------------------------------------------------


def test_digits_are_told_apart(digits: Dataset, judge: Judge) -> None:
    """At least 97 %, but for what 179 held-out images leave open."""
    error = np.sqrt(0.97 * 0.03 / 179)
    assert judge.accuracy > 0.97 - 2 * error
    right = judge.classes(digits.batch["x"]) == digits.labels
    assert right.mean() > judge.accuracy  # it was trained on nine tenths of these


def test_its_answers_agree_with_each_other(digits: Dataset, judge: Judge) -> None:
    x = digits.batch["x"][:50]
    p = judge.probabilities(x)
    assert p.shape == (50, 10)
    np.testing.assert_allclose(p.sum(axis=1), 1.0, atol=1e-5)
    assert (judge.classes(x) == p.argmax(axis=1)).all()
    np.testing.assert_allclose(judge.shares(x), np.bincount(judge.classes(x), minlength=10) / 50)
    assert judge.features(x).shape == (50, 64)
    assert judge.features(x).dtype == np.float32
    assert judge.shares(x[:0]).tolist() == [0.0] * 10


def test_what_it_says_of_an_image_does_not_depend_on_the_others(digits: Dataset, judge: Judge) -> None:
    """Sums in another order leave a difference of rounding in float32."""
    x = np.concatenate([digits.batch["x"]] * 2)
    np.testing.assert_allclose(judge.features(x)[1500:1510], judge.features(x[1500:1510]), rtol=1e-4, atol=1e-4)


@pytest.mark.slow
def test_other_digits_are_farther_than_more_of_the_same(digits: Dataset, judge: Judge) -> None:
    features, low = judge.features(digits.batch["x"]), np.asarray(digits.labels) < 5
    half = np.random.default_rng(0).random(len(features)) < 0.5
    same = frechet_distance(features[low & half], features[low & ~half])
    other = frechet_distance(features[low & half], features[~low & ~half])
    assert other > 5 * same
    rng = np.random.default_rng(1)
    assert two_sample_test(features[low & half], features[~low & ~half], rng).p_value < 1e-6
    assert two_sample_test(features[low & half], features[low & ~half], rng).p_value > 1e-3


@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("rows", "columns", "kind"), [(6, 6, np.float64), (7, 9, np.uint8), (15, 20, np.float32), (28, 28, np.uint8)]
)
def test_images_of_other_sizes_and_types(rows: int, columns: int, kind: Any) -> None:
    x, labels = images(300, rows, columns)
    if kind is np.uint8:
        x = x > 0.5
    judge = Judge.train(x.astype(kind), labels, classes=3, seed=0, epochs=12)
    fresh, truth = images(200, rows, columns, seed=1)
    if kind is np.uint8:
        fresh = fresh > 0.5
    assert (judge.classes(fresh.astype(kind)) == truth).mean() > 0.9


@pytest.mark.slow
def test_the_scale_of_the_pixels_does_not_matter(digits: Dataset) -> None:
    x, labels = digits.batch["x"][:600], np.asarray(digits.labels)[:600]
    judge = Judge.train(x * 1000 - 5, labels, classes=10, seed=0, epochs=20)
    assert (judge.classes(x * 1000 - 5) == labels).mean() > 0.95


@pytest.mark.exhaustive
def test_mnist_is_told_apart() -> None:
    """Against the 10,000 test images, whose standard error at 98.5 % is 0.12 %."""
    try:
        train, test = (load_dataset("mnist", binarize=0.4375, part=part) for part in ("train", "test"))
    except DatasetNotFound as missing:
        pytest.skip(f"needs MNIST; set NASHGOSSIP_DATA to a folder that has it: {missing}")
    judge = Judge.train(train.batch["x"], train.labels, classes=10, seed=0)
    error = np.sqrt(0.985 * 0.015 / len(test))
    assert (judge.classes(test.batch["x"]) == test.labels).mean() > 0.985 - 2 * error


# --- seeds ---------------------------------------------------------------------------------------------------


def test_one_seed_one_judge_another_seed_another(digits: Dataset) -> None:
    first, again, other = (trained(digits, seed, epochs=1, rows=300) for seed in (0, 0, 1))
    x = digits.batch["x"][:20]
    assert first.probabilities(x).tobytes() == again.probabilities(x).tobytes()
    assert first.probabilities(x).tobytes() != other.probabilities(x).tobytes()


def test_no_global_generator_is_touched(digits: Dataset) -> None:
    before = torch.random.get_rng_state(), repr(np.random.get_state())  # noqa: NPY002 - watched, not used
    trained(digits, epochs=1, rows=200)
    assert torch.equal(before[0], torch.random.get_rng_state())
    assert before[1] == repr(np.random.get_state())  # noqa: NPY002


# --- cache ---------------------------------------------------------------------------------------------------


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The user's cache folder."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    return tmp_path


def cached(digits: Dataset, seed: int = 0, rows: int = 300) -> Judge:
    x, labels = digits.batch["x"][:rows], np.asarray(digits.labels)[:rows]
    return Judge.cached(x, labels, classes=10, seed=seed, epochs=1)


def kept(folder: Path) -> list[Path]:
    return list(folder.glob("nashgossip/judges/**/output.pkl"))


def test_a_second_judge_costs_nothing(digits: Dataset, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    first = cached(digits)
    monkeypatch.setattr(Judge, "train", lambda *_, **__: pytest.fail("it was trained again"))
    second = cached(digits)
    assert second.features(digits.batch["x"]).tobytes() == first.features(digits.batch["x"]).tobytes()
    assert second.accuracy == first.accuracy
    assert len(kept(folder)) == 1


def test_other_data_or_another_seed_is_another_judge(digits: Dataset, folder: Path) -> None:
    for seed, rows in ((0, 100), (1, 100), (0, 101)):
        cached(digits, seed, rows)
    assert len(kept(folder)) == 3


def flip(data: bytes) -> bytes:
    return data[:-100] + bytes([data[-100] ^ 64]) + data[-99:]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("damage", [flip, lambda data: data[:-7], lambda data: b"", lambda data: b"x" * 500])
def test_a_damaged_file_is_not_trusted(
    damage: Any, digits: Dataset, folder: Path, caplog: pytest.LogCaptureFixture
) -> None:
    first = cached(digits, rows=100)
    (file,) = kept(folder)
    file.write_bytes(damage(file.read_bytes()))
    second = cached(digits, rows=100)
    assert "Exception while loading results" in caplog.text
    assert second.features(digits.batch["x"]).tobytes() == first.features(digits.batch["x"]).tobytes()


def test_a_folder_that_cannot_be_written_costs_time_alone(digits: Dataset, folder: Path) -> None:
    (folder / "nashgossip").write_text("in the way")
    with pytest.warns(UserWarning, match=r"nothing can be cached in .*judges: .*; make it writable"):
        cached(digits, rows=100)


# --- bad input -----------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"images": np.zeros((20, 5, 8))}, r"got images with shape \(20, 5, 8\) and dtype float64, expected numbers"),
        ({"images": np.zeros((20, 64))}, r"expected numbers \[n, rows, columns\] with at least 6 rows and columns"),
        ({"images": np.full((20, 8, 8), np.nan)}, "images hold NaN or an infinity, expected finite numbers"),
        ({"labels": np.zeros(20)}, r"got labels with shape \(20,\) and dtype float64, expected integers \[n\]"),
        ({"labels": np.full(20, 3)}, "labels are 3 to 3, expected 0 to 2; set `classes` to the number of classes"),
        ({"labels": np.zeros(19, int)}, "got 20 images and 19 labels, expected equally many, and at least 10"),
        ({"epochs": 0}, "epochs is 0, expected at least 1, or None"),
    ],
)
def test_what_cannot_be_learned_from_is_refused(change: dict[str, Any], expected: str) -> None:
    given: dict[str, Any] = {"images": np.zeros((20, 8, 8)), "labels": np.zeros(20, int), "epochs": 1, **change}
    with pytest.raises(JudgeError, match=expected):
        Judge.train(given["images"], given["labels"], classes=3, seed=0, epochs=given["epochs"])


def test_images_of_another_size_are_refused(judge: Judge) -> None:
    with pytest.raises(JudgeError, match="images are 28 × 28, expected 8 × 8 as this judge was trained on; train"):
        judge.classes(np.zeros((3, 28, 28)))
