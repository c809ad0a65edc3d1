"""Pictures are learned as viewers show them, and what is no picture is named."""

import struct
import zlib

import numpy as np
import pytest
from PIL import Image, ImageOps

from nashgossip.games.data.errors import DatasetCorrupt
from nashgossip.games.data.preprocessing.matching import with_same_words
from nashgossip.games.data.readers.media.folders import load_folder

RAMP = np.linspace(0, 65535, 12).reshape(3, 4).round().astype(np.uint16)
"""A scan of 16 bits."""

BYTES = (RAMP // 257).astype(np.uint8)


@pytest.fixture
def save(tmp_path):
    """Puts a picture into the folder of a class, and gives the folder of all."""

    def put(name, picture, **options):
        path = tmp_path / "scans" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        if isinstance(picture, bytes):
            path.write_bytes(picture)
        else:
            picture.save(path, **options)
        return tmp_path / "scans"

    return put


def only(folder, **options):
    return load_folder("image", folder, **options).batch["x"][0]


@pytest.mark.parametrize(
    ("name", "options"), [("a.png", {}), ("a.tif", {}), ("a.pgm", {}), ("negative.tiff", {"tiffinfo": {262: 0}})]
)
def test_scans_of_sixteen_bits_keep_their_shades(save, name, options):
    raw = 65535 - RAMP if "tiffinfo" in options else RAMP
    assert only(save(f"a/{name}", Image.fromarray(raw), **options)) == pytest.approx(RAMP / 65535)


def test_fine_scans_are_scaled_and_binarized_like_others(save):
    folder = save("a/fine.png", Image.fromarray(RAMP))
    assert only(folder, size=2) == pytest.approx(only(save("a/fine.png", Image.fromarray(BYTES)), size=2), abs=1 / 255)
    assert only(save("a/fine.png", Image.fromarray(RAMP)), binarize=0.5).tolist() == (RAMP > 0.5 * 65535).tolist()


def test_floats_are_intensities_and_other_numbers_are_refused(save):
    assert only(save("a/1.tif", Image.fromarray((RAMP / 65535).astype(np.float32)))) == pytest.approx(RAMP / 65535)
    for strange in (RAMP.astype(np.int32) - 1000, RAMP.astype(np.float32)):
        with pytest.raises(DatasetCorrupt, match=r"1.tif is not .* its values are from .* expected 8 or 16 bits"):
            only(save("a/1.tif", Image.fromarray(strange)))


def test_transparent_places_are_white(save):
    drawn = np.zeros((3, 4, 4), np.uint8)  # a black bar, and black that nobody sees
    drawn[1, :, 3] = 255
    seen = [[1.0] * 4, [0.0] * 4, [1.0] * 4]
    assert only(save("a/1.png", Image.fromarray(drawn))).tolist() == seen
    grey = Image.merge("LA", (Image.new("L", (4, 3)), Image.fromarray(drawn[..., 3])))
    assert only(save("a/1.png", grey)).tolist() == seen
    palette = Image.fromarray((drawn[..., 3] == 0).astype(np.uint8)).convert("P")
    palette.putpalette([0, 0, 0, 0, 0, 0])
    assert only(save("a/1.png", palette, transparency=1)).tolist() == seen


@pytest.mark.parametrize("turn", range(1, 9))
@pytest.mark.parametrize("pixels", [BYTES, RAMP], ids=["8 bits", "16 bits"])
def test_pictures_are_turned_as_the_camera_was_held(save, turn, pixels):
    exif = Image.Exif()
    exif[0x0112] = turn
    shown = only(save("a/1.png", Image.fromarray(pixels), exif=exif))
    upright = {1: RAMP, 2: RAMP[:, ::-1], 3: RAMP[::-1, ::-1], 4: RAMP[::-1]} | {
        5: RAMP.T, 6: RAMP[::-1].T, 7: RAMP[::-1, ::-1].T, 8: RAMP[:, ::-1].T
    }  # fmt: skip
    assert shown == pytest.approx(upright[turn] / 65535, abs=1 / 255)


def test_colours_of_print_and_palettes_become_their_grey(save):
    colours = Image.merge("RGB", [Image.fromarray(BYTES), Image.fromarray(BYTES[::-1]), Image.fromarray(BYTES)])
    grey = np.asarray(ImageOps.grayscale(colours)) / 255
    assert only(save("a/1.tif", colours.convert("CMYK"))) == pytest.approx(grey, abs=2 / 255)
    assert only(save("a/1.tif", colours.quantize(12))) == pytest.approx(grey, abs=2 / 255)


def test_a_film_is_refused(save):
    frames = [Image.new("L", (4, 3), shade) for shade in (51, 255, 0)]
    with pytest.raises(DatasetCorrupt, match="film.gif .* several frames"):
        only(save("a/film.gif", frames[0], save_all=True, append_images=frames[1:]))


def test_other_files_are_named_and_many_images_without_a_class_are_refused(save):
    save("cats/first.jfif", Image.fromarray(BYTES), format="JPEG")
    save("cats/remarks.txt", b"nice")
    save("cats/.hidden", b"")
    folder = save("overview.png", Image.fromarray(BYTES))
    found = load_folder("image", folder)
    assert found.notes[-1] == "left out, as not data: 2 files (cats/remarks.txt, overview.png)"
    assert found.columns[0].cells(found.labels) == ["cats"]
    for k in range(10):
        save(f"{k}.png", Image.fromarray(BYTES))
    with pytest.raises(DatasetCorrupt, match="11 files .* beside its class folders"):
        load_folder("image", folder)


@pytest.mark.parametrize(
    ("name", "content", "message"),
    [
        ("a/song.mp3", b"ID3", r"song.mp3 is audio, expected only image files"),
        ("walk.MOV", b"", r"walk.MOV is video, expected only image files"),
        ("a/half.png", None, r"half.png is not a readable image .* save it as PNG"),
        ("a/phone.heic", b"\0\0\0\x18ftypheic", r"phone.heic is not a readable image"),
        ("b/notes.txt", b"none", r"b holds no image file"),
    ],
)
def test_what_is_no_picture_is_refused_by_name(save, name, content, message):
    folder = save("a/1.png", Image.effect_noise((40, 40), 50))
    save(name, content if content is not None else (folder / "a" / "1.png").read_bytes()[:400])
    with pytest.raises(DatasetCorrupt, match=message):
        load_folder("image", folder)


def test_pictures_of_several_sizes_need_one(save):
    save("a/1.png", Image.new("L", (4, 3)))
    folder = save("a/2.png", Image.new("L", (5, 3)))
    with pytest.raises(
        DatasetCorrupt, match=r"2.png has the shape \(3, 5\), and the first image \(3, 4\); give options.size"
    ):
        load_folder("image", folder)
    found = load_folder("image", folder, size=3, binarize=0.5)
    assert found.batch["x"].shape == (2, 3, 3)


def test_a_gigantic_picture_is_refused_before_it_is_read(save):
    header = struct.pack(">IIBBBBB", 20_000, 20_000, 8, 0, 0, 0, 0)
    chunk = struct.pack(">I", len(header)) + b"IHDR" + header + struct.pack(">I", zlib.crc32(b"IHDR" + header))
    with pytest.raises(DatasetCorrupt, match=r"map.png is not a readable image .*exceeds limit"):
        load_folder("image", save("a/map.png", b"\x89PNG\r\n\x1a\n" + chunk + bytes(4) + b"IDAT"), size=8)


def test_more_pixels_than_memory_holds_are_refused(save):
    folder = save("a/0.png", Image.new("1", (9_000, 9_000)))
    for k in range(1, 13):
        (folder / "a" / f"{k}.png").hardlink_to(folder / "a" / "0.png")
    with pytest.raises(DatasetCorrupt, match="13 images of the shape .* more than 1,000,000,000 pixels"):
        load_folder("image", folder)


def test_players_with_other_classes_number_them_alike(save):
    for name in ("north/cat", "north/dog", "south/dog", "south/owl"):
        folder = save(f"{name}/1.png", Image.fromarray(BYTES))
    north, south = with_same_words([load_folder("image", folder / "north"), load_folder("image", folder / "south")])
    assert (north.labels.tolist(), south.labels.tolist()) == ([0, 1], [1, 2])
    assert north.batch.space == south.batch.space
    assert north.classes == 3
    assert "label: 3 categories of all players (cat as 0, dog as 1, owl as 2)" in south.notes
