"""Which files of a folder are data, and of which kind. Images and their masks are not taken for two classes."""

from functools import partial

import pytest

from nashgossip.runners.experiments.drafting import layout as layouts
from nashgossip.runners.experiments.drafting.contents import contents_of
from nashgossip.runners.experiments.drafting.file_kinds import Kind, kind_of
from nashgossip.runners.experiments.experiment import ExperimentError

find_layout = partial(layouts.find_layout, inspect=partial(contents_of, options={}, dropped=0))


def write(root, *patterns, text=""):
    for pattern in patterns:
        for outer in ("healthy", "ill"):
            for k in range(12):
                file = root / pattern.format(outer=outer, k=k)
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_text(text)


@pytest.mark.parametrize("part", ["", "train/"])
@pytest.mark.parametrize("ending", [".png", ".jpg", "_outline.png"])
def test_the_user_is_asked_which_folders_are_classes(tmp_path, part, ending):
    write(tmp_path, part + "{outer}/a/{outer}-{k}.png", part + "{outer}/b/{outer}-{k}" + ending)
    (tmp_path / part / f"ill/b/ill-3{ending}").unlink()
    for label in (None, "folder"):
        with pytest.raises(ExperimentError, match=r"a, b hold the same file names; keep only one"):
            find_layout(tmp_path, label)
    assert [site.name for site in find_layout(tmp_path, player="folder").sites] == ["healthy", "ill"]


def test_numbered_masks_are_recognised_by_the_folder_of_the_images(tmp_path):
    write(tmp_path, "images/{k}.png", "masks/{k}.png")
    with pytest.raises(ExperimentError, match="same file names"):
        find_layout(tmp_path)
    assert find_layout(tmp_path, label="folder").sites[0].train == tmp_path


@pytest.mark.parametrize(
    ("pattern", "sites"), [("*/image_{k:03}.png", 1), ("{outer}/*/*{k}.png", 2), ("{outer}/*/{k}.png", 2)]
)
def test_numbered_classes_and_different_names_are_classes(tmp_path, pattern, sites):
    write(tmp_path, pattern.replace("*", "a"), pattern.replace("*", "b"))
    assert len(find_layout(tmp_path).sites) == sites


@pytest.mark.parametrize("suffix", ["", ".txt", ".md"])
def test_documents_are_found_beside_other_files(tmp_path, suffix):
    write(tmp_path, "train/{outer}/{k}" + suffix, "test/{outer}/{k}" + suffix, text="four words in all\n" * 5)
    write(tmp_path, "train/urls.txt", "README", "info.json", text="1,2\n" * 100)
    layout = find_layout(tmp_path)
    assert (layout.kind, layout.sites[0].train, layout.sites[0].test) == (
        Kind.TEXT,
        tmp_path / "train",
        tmp_path / "test",
    )


@pytest.mark.parametrize(
    ("line", "kind"),
    [
        ("twelve words of prose", Kind.TEXT),
        ("Well, this is review 12", Kind.TEXT),
        ("\tan indented paragraph", Kind.TEXT),
        ("", Kind.TEXT),
        ("spam\twin a prize, now", Kind.TABLE),
        ('oak,"tall, and old"', Kind.TABLE),
        ("oak;1,5", Kind.TABLE),
        ("39, clerk, single, white, male", Kind.TABLE),
        ("1.5 -2 oak", Kind.TABLE),
        ('"oak" "tall" "old"', Kind.TABLE),
    ],
)
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_a_text_file_is_a_table_only_by_its_separators_or_numbers(tmp_path, line, kind, encoding):
    (tmp_path / "a.txt").write_text(f"{line}\n" * 10, encoding)
    assert kind_of(tmp_path / "a.txt") is kind


def test_one_column_of_numbers_suffices_below_a_header(tmp_path):
    (tmp_path / "a.txt").write_text("ward age sex\n" + "east 31 male\nwest NA female\n" * 5)
    assert kind_of(tmp_path / "a.txt") is Kind.TABLE


def test_a_saved_data_set_is_its_tables(tmp_path):
    write(tmp_path, "dataset_dict.json", "train/state.json", "train/cache-0123456789abcdef.arrow")
    write(tmp_path, "train/data-00000-of-00001.arrow", "test/data-00000-of-00001.arrow")
    (site,) = find_layout(tmp_path).sites
    assert (site.train.parent.name, site.test.parent.name) == ("train", "test")
