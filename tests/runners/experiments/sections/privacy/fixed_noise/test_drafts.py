"""Under a privacy budget, one private row does not change what `nashgossip run PATH` drafts. Otherwise it asks."""

import json
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.experiment import ExperimentError

from .test_file_to_message import (
    COLOUR,
    ILLNESS,
    LABELS,
    LEVEL,
    MIXTURE,
    NAMES,
    SITES,
    TREES,
    N,
    by_name,
    patients,
    pictures,
    png,
    require_covered,
    uniform,
    with_row,
    written,
)

pytestmark = [
    pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning"),
    pytest.mark.filterwarnings("ignore:play.baseline has no effect"),
]

BUDGET = "privacy={epsilon: 8, secret: false}"
FORM = ["data.options.size=4", "data.options.colour=false"]
CLASSES = f"data.classes={NAMES.tolist()}"
SCHEMA = f"data.schema={json.dumps({'columns': {'illness': ILLNESS, 'level': LEVEL, 'age': LEVEL}})}"
WHITE = png(np.ones((4, 4)))


def images(*shape):
    return np.array([png(pixels) for pixels in uniform(N, *shape)], object)


def table(row):
    patients(row).to_csv("rows.csv", index=False)
    return Path("rows.csv")


def arrays(row, **more):
    np.savez("rows.npz", **with_row({"x": uniform(N, 4) > 0.5, "y": LABELS, "site": SITES, **more}, row))
    return Path("rows.npz")


def parquet_images(row, contents=None):
    columns = with_row({"image": pictures() if contents is None else contents, "label": LABELS, "site": SITES}, row)
    columns["image"] = [{"bytes": image, "path": None} for image in columns["image"]]
    pd.DataFrame(columns).to_parquet("rows.parquet")
    return Path("rows.parquet")


def folders(row, contents=None):
    written(row, pictures() if contents is None else contents, "png")
    return Path()


def drafted(path, *settings):
    return draft_experiment(path, [BUDGET, *settings]).content["data"]


@pytest.mark.slow_after(2)
@pytest.mark.parametrize(
    ("source", "rows", "settings", "model"),
    [
        (parquet_images, [{"image": WHITE, "label": 2}], ["data.classes=3"], MIXTURE),
        (arrays, [{"y": 2, "x": True}], ["data.classes=3"], MIXTURE),
        (table, [{"illness": "rare", "level": 1e300}], ["data.label=illness", SCHEMA], TREES),
        (parquet_images, [{"image": COLOUR}], ["data.classes=3", *FORM], MIXTURE),
        (folders, [{"content": WHITE, "label": 2}], [CLASSES, "data.holdout=0", "data.test_share=0"], MIXTURE),
        (folders, [{"content": COLOUR}], [CLASSES, "data.holdout=0", "data.test_share=0", *FORM], MIXTURE),
    ],
    ids=by_name,
)
def test_a_replaced_row_changes_no_message_of_a_draft(answers, source, rows, settings, model):
    require_covered(answers, lambda row: drafted(source(row), *settings), rows, model)


@pytest.mark.slow_after(3)
@pytest.mark.parametrize(("source", "column"), [(parquet_images, "image"), (folders, "content")])
@pytest.mark.parametrize(
    ("shape", "odd", "option"),
    [
        ((4, 4), (6, 6), "size"),
        ((4, 4), (40, 40), "size"),
        ((4, 4), (4, 4, 3), "colour"),
        ((4, 4, 3), (4, 4), "colour"),
    ],
)
def test_an_image_of_another_form_causes_a_question(source, column, shape, odd, option):
    assert drafted(source({}, images(*shape)))["options"] == {"colour": len(shape) == 3}
    path = source({column: png(uniform(*odd))}, images(*shape))
    with pytest.raises(ExperimentError, match=f"set data.options.{option}="):
        drafted(path)
    assert draft_experiment(path).content


def test_the_budget_of_one_player_suffices_for_a_question_about_grey_images_in_colour():
    grey = np.array([png(np.dstack([pixels] * 3)) for pixels in uniform(N, 4, 4)], object)
    with pytest.raises(ExperimentError, match=r"set data\.options\.colour="):
        draft_experiment(parquet_images({}, grey), ["privacy.players.0.epsilon=1"])


def test_images_that_are_all_reduced_need_no_common_size():
    path = parquet_images({"image": png(uniform(50, 70))}, images(33, 40))
    assert drafted(path)["options"]["size"] == 32


def test_one_row_does_not_decide_the_role_of_a_column():
    with pytest.raises(ExperimentError, match="--player"):
        drafted(arrays({}, site=np.full(N, "A")))
    with pytest.raises(ExperimentError, match="--label"):
        drafted(arrays({}, target=np.zeros(N, int)))


def test_one_label_does_not_decide_which_rows_are_scored():
    Path("parts").mkdir()
    np.savez("parts/test.npz", x=uniform(N, 4), y=np.full(N, 2))
    found = []
    for row in ({}, {"y": 2}):
        arrays(row).rename("parts/train.npz")
        found.append(drafted(Path("parts")))
    assert found[0] == found[1]
