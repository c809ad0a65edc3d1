"""A Parquet column of plain bytes holds images if its content says so, whatever its name."""

import io

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from PIL import Image

from nashgossip.games.data.readers.media.parquet_images import has_images, load_parquet_images

PIXELS = np.random.default_rng(0).integers(256, size=(12, 4, 4), dtype=np.uint8)
HASHES = [pixels.tobytes() for pixels in PIXELS]


def encoded(form="PNG"):
    streams = [io.BytesIO() for _ in PIXELS]
    for pixels, stream in zip(PIXELS, streams, strict=True):
        Image.fromarray(pixels).save(stream, form)
    return [stream.getvalue() for stream in streams]


def saved(folder, **columns):
    pq.write_table(pa.table({**columns, "label": [0, 1] * 6}), folder / "d.parquet", row_group_size=5)
    return folder / "d.parquet"


@pytest.mark.parametrize(
    ("cells", "expected"),
    [
        (encoded(), True),
        (pa.array(encoded("JPEG"), pa.large_binary()), True),
        ([b"damaged", *encoded()[1:]], True),
        ([None] * 10 + encoded()[10:], True),
        (HASHES, False),
        ([b"BM is a text", b"P1 too", b""] * 4, False),
        (pa.array([None] * 12, pa.binary()), False),
    ],
)
def test_images_are_recognised_by_their_content(tmp_path, cells, expected):
    assert has_images(saved(tmp_path, image=cells)) == expected


def test_other_bytes_beside_the_images_are_left_out(tmp_path):
    file = saved(tmp_path, image=HASHES, payload=encoded())
    assert has_images(file)
    np.testing.assert_array_equal(load_parquet_images(file).batch["x"], PIXELS / 255)
