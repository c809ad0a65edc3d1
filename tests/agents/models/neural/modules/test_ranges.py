"""The scales on which arrays reach a module, and on which its samples return."""

import numpy as np
import pytest
from sklearn.datasets import load_digits

from nashgossip.agents import Source
from nashgossip.agents.models.neural.modules.rows import RowArray
from nashgossip.games import Batch, Space, Variable

N = 200
DIGITS = load_digits().images[:N]


def normal(*shape, seed=0):
    return np.random.default_rng(seed).normal(size=(N, *shape))


def uniform(*shape):
    return np.random.default_rng(1).random((N, *shape))


def fitted(*moves, tames_outliers=False):
    """Returns the encoder, the rows of the last move and their encoding. A move lists the private array first."""
    space = Space((Variable("x", "real", moves[0][0].shape[1:]),))
    encoder = RowArray(space, None, tames_outliers=tames_outliers)
    for sources in moves:
        batches = [space.batch({"x": values}) for values in sources]
        rows = Batch.concatenate(batches)
        encoded = encoder.fit(rows, np.ones(len(rows)), [Source(one, 1.0, one is batches[0]) for one in batches])
    return encoder, rows["x"], encoded


def blobs(size, width):
    distances = np.square(np.indices((size, size))[:, None] - (size - 1) / 2 - 0.2 * normal(2).T[..., None, None])
    return np.exp(-distances.sum(axis=0) / (2 * width**2))


IMAGES = {
    "digits": DIGITS,
    "few digits": DIGITS[:30],
    "digits with noise": DIGITS + 0.05 * normal(8, 8),
    "narrow blobs": 100 * blobs(16, 1.5),
    "wide blobs": 100 * blobs(16, 3.0),
    "a noisy margin above": 4000 * uniform(12, 12) * (uniform(12, 12) > 0.4) * (np.arange(12) > 2)[:, None]
    + normal(12, 12),
    "volumes": 1000 * uniform(2, 5, 6, 6),
}


@pytest.mark.parametrize("name", IMAGES)
def test_an_image_has_one_range(name):
    _, values, encoded = fitted([IMAGES[name]])
    assert encoded.ravel() == pytest.approx((values.ravel() - values.min()) / np.ptp(values), abs=1e-6)


def test_pixels_stay_unchanged_with_a_dim_colour_and_beside_noisy_rows():
    pixels = uniform(3, 6, 6) * np.array([1, 1, 0.05])[:, None, None]
    for noisy in (0.5 + 0.5 * normal(3, 6, 6), 0.3 * normal(3, 6, 6)[:10]):
        _, values, encoded = fitted([pixels], [pixels, noisy])
        assert np.allclose(encoded, values.clip(0, 1))


SIGNALS = {
    "an offset": normal(12, 2) * [1, 300] + [0, 101325],
    "only offsets": normal(12, 3) + np.array([0, 1000, -500]),
    "many channels": normal(20, 30) * np.logspace(-2, 3, 30),
    "one small channel of many": normal(20, 9) * [*[50] * 8, 1],
    "a ramp from zero": normal(20, 6) * np.stack([np.ones(20), *[np.arange(20) * 50] * 5], axis=1),
    "spikes": np.stack([normal(12), 1000 * (uniform(12) > 0.9)], axis=2),
    "between 0 and 1": uniform(12, 2) * [1, 1e-4],
}


@pytest.mark.parametrize("channels_first", [False, True])
@pytest.mark.parametrize("name", SIGNALS)
def test_channels_in_other_units_each_fill_the_range(name, channels_first):
    signal = SIGNALS[name].swapaxes(1, 2) if channels_first else SIGNALS[name]
    encoder, values, encoded = fitted([signal])
    assert np.ptp(encoded, axis=(0, 1, 3 if channels_first else 2)) == pytest.approx(1)
    assert np.allclose(encoder.decode(encoded[None], {}, [encoder])["x"], values, atol=1e-3)


@pytest.mark.parametrize("shape", [(6, 6, 3), (3, 4, 6, 6)])
def test_images_and_volumes_may_have_channels_in_other_units(shape):
    units = np.array([1, 1e4, 0]) if shape[-1] == 3 else np.array([1, 1e4, 0])[:, None, None, None]
    encoder, values, encoded = fitted([uniform(*shape) * units])
    assert np.ptp(encoded.reshape(N, 3, -1), axis=(0, 2)) == pytest.approx([1, 1, 0])
    assert np.allclose(encoder.decode(encoded[None], {}, [encoder])["x"], values, atol=1e-3)


def test_channels_in_other_units_may_share_a_dark_frame():
    _, _, encoded = fitted([blobs(16, 1.5)[:, None] * np.array([1, 4000, 2])[:, None, None]])
    assert np.ptp(encoded, axis=(0, 2, 3)) == pytest.approx(1)


@pytest.mark.parametrize("shape", [(5,), (6, 6)])
@pytest.mark.parametrize(("mean", "deviation"), [(4, 0.3), (1.3, 0.02), (0.5, 2), (-3, 0.1)])
def test_a_neighbour_beyond_0_and_1_widens_the_range(shape, mean, deviation):
    encoder, values, encoded = fitted([uniform(*shape)], [uniform(*shape), mean + deviation * normal(*shape)])
    assert (encoded.min(), encoded.max()) == (0, 1)
    assert np.allclose(encoder.decode(encoded[None], {}, [encoder])["x"], values, atol=1e-5)


@pytest.mark.parametrize(("pixels", "white"), [(DIGITS, 16), (DIGITS / 16, 1), (DIGITS.reshape(N, 64) / 16, 1)])
def test_pixels_beside_an_amount_stay_in_their_range(pixels, white):
    space = Space((Variable("x", "real", pixels.shape[1:]), Variable("amount", "real")))
    encoder, restored = RowArray(space, None), RowArray(space, None)
    rows = space.batch({"x": pixels, "amount": uniform()})
    encoder.fit(rows, np.ones(N), [Source(rows, 1.0, own=True)])
    restored.load(encoder.state())
    rows = restored.decode((3 * normal(65))[None], {}, [restored])
    assert (rows["x"].min(), rows["x"].max()) == (0, white)
    assert rows["amount"].max() > 1


@pytest.mark.parametrize("unit", [1.0, 1 / 65535])
@pytest.mark.parametrize("outlier", [65535, -32768])
def test_flow_matching_gets_isolated_saturated_pixels_filled_in_and_keeps_a_bright_spot(outlier, unit):
    scans = 150 * DIGITS + 200 + 20 * normal(8, 8)
    is_saturated = uniform(8, 8) < 0.002
    is_saturated[0] = False
    scans[0, 3:5, 3:5] = outlier
    encoder, rows, encoded = fitted([unit * np.where(is_saturated, outlier, scans)], tames_outliers=True)
    assert np.ptp(encoded[1:]) > 1 / 3
    restored = RowArray(Space((Variable("x", "real", (8, 8)),)), None)
    restored.load(encoder.state())
    decoded = restored.decode(encoded[None], {}, [restored])["x"]
    np.testing.assert_allclose(decoded[~is_saturated], rows[~is_saturated], rtol=1e-4, atol=0.01 * unit)
    assert np.abs(decoded[is_saturated]).max() <= unit * scans[1:].max()


def with_bright_pixels(places):
    images = 20 * uniform(8, 8)
    images[np.arange(N), *places] = 230
    return images


EXACT = {
    "a bright pixel at one place": with_bright_pixels((2, 2)),
    "a bright pixel at any place": with_bright_pixels(np.random.default_rng(2).integers(8, size=(2, N))),
    "saturated pixels": np.where(uniform(8, 8) < 0.002, 65535, 150 * DIGITS + 200),
    "pixels that overshoot a little": 1.1 * uniform(8, 8) - 0.05,
    "a single image that overshoots": 1.05 * uniform(8, 8)[:1],
}


@pytest.mark.parametrize("name", EXACT)
def test_a_module_gets_its_private_images_up_to_an_affine_map(name):
    encoder, values, encoded = fitted([EXACT[name]])
    assert encoded.ravel() == pytest.approx((values.ravel() - values.min()) / np.ptp(values), abs=1e-6)
    assert encoder.note is None


def test_later_private_images_are_not_clipped_either():
    _, values, encoded = fitted([uniform(8, 8)], [1.1 * uniform(8, 8)])
    assert encoded.ravel() == pytest.approx((values.ravel() - values.min()) / np.ptp(values), abs=1e-6)


def test_a_short_move_clips_no_image_that_leaves_the_range():
    encoder, values, _ = fitted([200 * uniform(8, 8)])
    space = Space((Variable("x", "real", (8, 8)),))
    assert encoder.encode_if_near(space.batch({"x": values}), [encoder])[0] is not None
    assert encoder.encode_if_near(space.batch({"x": 1.1 * values}), [encoder])[0] is None


def test_flow_matching_keeps_a_bright_pixel_that_recurs_and_names_the_treatment():
    encoder, values, encoded = fitted([with_bright_pixels((2, 2))], tames_outliers=True)
    np.testing.assert_allclose(encoder.decode(encoded[None], {}, [encoder])["x"], values, atol=0.01)
    assert "outliers" in encoder.note
