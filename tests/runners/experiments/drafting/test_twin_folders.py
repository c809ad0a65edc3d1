"""Images and their masks are not taken for two classes."""

import pytest

from nashgossip.runners.experiments.drafting.layout import find_layout
from nashgossip.runners.experiments.experiment import ExperimentError


def write(root, *patterns):
    for pattern in patterns:
        for outer in ("healthy", "ill"):
            for k in range(12):
                file = root / pattern.format(outer=outer, k=k)
                file.parent.mkdir(parents=True, exist_ok=True)
                file.touch()


@pytest.mark.parametrize("part", ["", "train/"])
@pytest.mark.parametrize("ending", [".png", ".jpg", "_outline.png"])
def test_the_user_is_asked_which_folders_are_classes(tmp_path, part, ending):
    write(tmp_path, part + "{outer}/a/{outer}-{k}.png", part + "{outer}/b/{outer}-{k}" + ending)
    (tmp_path / part / f"ill/b/ill-3{ending}").unlink()
    with pytest.raises(ExperimentError, match=r"a, b hold the same file names.*--label folder"):
        find_layout(tmp_path)
    assert find_layout(tmp_path, player="folder").doubts == ()
    assert "keep only one" in find_layout(tmp_path, label="folder").doubts[0]


@pytest.mark.parametrize("pattern", ["{outer}/*/{k}.png", "*/scan{k}-{outer}.png"])
def test_weaker_evidence_gives_a_warning(tmp_path, pattern):
    write(tmp_path, pattern.replace("*", "a"), pattern.replace("*", "b"))
    assert "same file names" in find_layout(tmp_path).doubts[0]
    assert find_layout(tmp_path, label="folder").doubts == ()


@pytest.mark.parametrize("pattern", ["*/image_{k:03}.png", "{outer}/*/*{k}.png"])
def test_numbered_classes_and_different_names_raise_no_doubt(tmp_path, pattern):
    write(tmp_path, pattern.replace("*", "a"), pattern.replace("*", "b"))
    assert find_layout(tmp_path).doubts == ()
