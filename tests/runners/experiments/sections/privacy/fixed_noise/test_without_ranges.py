"""With `privacy.recipe`, one private row affects no scale, although no source declares a range."""

import numpy as np
import pandas as pd
import pytest

from .test_file_to_message import (
    ALL_ROWS,
    BAYES,
    COLOUR,
    EMPTY,
    ILLNESS,
    MIXTURE,
    PATIENTS,
    TESTED,
    TREES,
    TYPOS,
    VECTORS,
    N,
    arrays,
    arrays_in_memory,
    arrays_of_an_unknown_class,
    arrays_with_missing_cells,
    arrays_with_named_classes,
    arrays_with_owners,
    arrays_without_classes,
    arrays_without_labels,
    audio_folder,
    audio_folder_per_site,
    booleans,
    by_name,
    byte_images,
    bytes_of_bits,
    image_folder,
    image_folder_per_site,
    integers,
    moved_rows,
    own_loader,
    parquet_images,
    parquet_images_of_any_colour,
    patch_features,
    played,
    png,
    require_covered,
    saved,
    site_without_a_view,
    table,
    table_of_paths,
    table_per_site,
    texts,
    uniform,
    wav,
)

pytestmark = [
    pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning"),
    pytest.mark.filterwarnings("ignore:play.baseline has no effect"),
]

RECIPE = {"privacy.recipe": True, "model.personal.kind": None}  # A personal model sends nothing.
REAL = {"kind": "real", "decimals": 2, "gaps": True}
UNBOUNDED = {"columns": {"illness": {**ILLNESS, "gaps": True}, "level": REAL, "age": {"kind": "real"}}}
EXTREMES = [{"level": -1e9}, {"level": 123456.78, "age": 1e6}]


def unbounded_table(row):
    return {**table(row), "schema": UNBOUNDED}


def unbounded_table_without_owners(row):
    return {**unbounded_table(row), "player": None, "drop": ["site"]}


def unbounded_table_per_site(row):
    return {**table_per_site(row), "schema": UNBOUNDED}


def unbounded_tables_read_separately(row):
    return {**unbounded_table_per_site(row), "classes": ILLNESS["categories"]}


def unbounded_target(row):
    return {**unbounded_table(row), "label": "level"}


def counts_and_dates(row):
    data = unbounded_table({})
    frame = pd.read_csv("rows.csv").assign(visits=[k % 17 for k in range(N)], day="2021-03-04").astype(object)
    for name, value in row.items():
        frame.loc[0, name] = value
    frame.to_csv("rows.csv", index=False)
    return {
        **data,
        "schema": {"columns": {**UNBOUNDED["columns"], "visits": {"kind": "count"}, "day": {"kind": "date"}}},
    }


def undeclared_table(row):
    return {**table(row), "schema": None}


def undeclared_target(row):
    return {**undeclared_table(row), "label": "level"}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("source", "rows", "settings"),
    [
        (unbounded_table, [*TYPOS, {"level": "inf"}], TREES | RECIPE | ALL_ROWS),
        (unbounded_table, EXTREMES, TREES | ALL_ROWS),
        (unbounded_table_without_owners, [*PATIENTS, EMPTY], TREES | RECIPE | TESTED),
        (unbounded_table_per_site, EXTREMES, TREES | RECIPE | TESTED),
        (unbounded_tables_read_separately, EXTREMES, TREES | RECIPE | TESTED),
        (unbounded_target, EXTREMES, TREES | RECIPE | TESTED),
        (counts_and_dates, [{"visits": 10**15, "day": "1066-10-14"}, {"visits": -1, "day": "?"}], TREES | RECIPE),
    ],
    ids=by_name,
)
def test_a_replaced_row_changes_no_message_without_declared_bounds(answers, source, rows, settings):
    require_covered(answers, source, rows, settings)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize("source", [undeclared_table, undeclared_target], ids=by_name)
def test_an_extreme_number_changes_no_message_without_a_schema(answers, source):
    before = played(source({}), TREES | RECIPE)
    assert "kinds and formats" in before.caveats
    assert "scales" not in before.caveats
    for row in EXTREMES:
        answers.rewind()
        after = played(source(row), TREES | RECIPE)
        assert moved_rows(before, after) <= 1
        assert after.messages == before.messages


@pytest.mark.slow_after(2)
@pytest.mark.parametrize("settings", [TREES, TREES | RECIPE], ids=["generator", "recipe"])
@pytest.mark.parametrize(
    "row", [{"illness": "rare"}, {"level": 123456.78901}, {"age": np.nan}, {"age": 40.5}, {"illness": ""}], ids=str
)
def test_an_unusual_cell_changes_no_message_without_a_schema(answers, row, settings):
    before = played(undeclared_table({}), settings)
    answers.rewind()
    assert played(undeclared_table(row), settings).messages == before.messages


def real_images(row):
    return saved(row, x=1000 + uniform(N, 8, 8).cumsum(axis=1).cumsum(axis=2))


PASSING_ON = {"model": {**MIXTURE["model"], "sender": "pass-on"}}
SOURCES = [
    (integers, [{"x": -32_000}], TESTED),
    (arrays, [*VECTORS, {"x": [np.nan, 9, 9, 9]}], TESTED),
    (site_without_a_view, [{"view": 1e9}], ALL_ROWS),
    (real_images, VECTORS, TESTED),
    (image_folder_per_site, [{"content": COLOUR, "label": 2}], {}),
    (patch_features, [{"content": COLOUR, "label": 2}], {}),
    (audio_folder_per_site, [{"content": wav(np.sign(uniform(9000) - 0.5)), "label": 2}], {}),
    (arrays_with_missing_cells, VECTORS, ALL_ROWS),
    (arrays_with_owners, VECTORS, TESTED),
    (arrays_in_memory, VECTORS, TESTED),
    (arrays_with_named_classes, [{"y": "rare"}, {"y": ""}], TESTED),
    (arrays_of_an_unknown_class, [{"y": "flu"}], ALL_ROWS),
    (booleans, [{"y": 2, "x": True}], TESTED),
    (byte_images, [{"y": 2, "x": 255}], TESTED),
    (parquet_images, [{"image": COLOUR, "label": 2}], TESTED),
    (table_of_paths, [{"content": COLOUR, "label": 2}], TESTED),
]


@pytest.mark.slow_after(1)
@pytest.mark.exhaustive_after(7)
@pytest.mark.parametrize(("source", "rows", "settings"), SOURCES, ids=by_name)
def test_a_replaced_row_changes_no_message_of_a_mixture(answers, source, rows, settings):
    require_covered(answers, source, rows, PASSING_ON | RECIPE | settings)


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("source", "rows", "settings"), [one for one in SOURCES if one[0] is not integers], ids=by_name
)
def test_a_replaced_row_changes_no_message_of_naive_bayes(answers, source, rows, settings):
    require_covered(answers, source, rows, BAYES | RECIPE | settings | ALL_ROWS)


@pytest.mark.slow
@pytest.mark.exhaustive_after(1)
@pytest.mark.parametrize(
    ("source", "row", "settings", "caveat"),
    [
        (arrays_without_classes, {"x": -1e100}, {"privacy.selection": 0}, "kinds and categories of y"),
        (arrays_without_labels, {"x": -1e100}, ALL_ROWS, "rows that are empty throughout"),
        (bytes_of_bits, {"x": 1}, {}, "kinds and categories of x"),
        (parquet_images_of_any_colour, {"image": png(np.ones((4, 4)))}, {}, "option colour"),
        (image_folder, {"content": COLOUR}, {}, "paths of the files"),
        (audio_folder, {"content": wav(np.sign(uniform(9000) - 0.5))}, {}, "paths of the files"),
        (texts, {"text": "a" * 1000}, {}, "your own encoder"),
        (own_loader, {"x": -1e30}, {}, "the loader"),
    ],
    ids=by_name,
)
@pytest.mark.parametrize("model", [PASSING_ON, BAYES | ALL_ROWS], ids=["mixture", "naive-bayes"])
def test_an_extreme_value_changes_no_message_of_a_source_with_a_caveat(answers, source, row, settings, caveat, model):
    before = played(source({}), model | RECIPE | settings)
    assert answers.recorded
    answers.rewind()
    after = played(source(row), model | RECIPE | settings)
    assert moved_rows(before, after) <= 1
    assert after.messages == before.messages
    assert caveat in before.caveats


@pytest.mark.slow
def test_an_extreme_row_changes_the_messages_if_the_answers_are_not_held_fixed(answers):
    before = played(arrays({}), MIXTURE | RECIPE | ALL_ROWS)
    assert played(arrays(VECTORS[0]), MIXTURE | RECIPE | ALL_ROWS).messages != before.messages
