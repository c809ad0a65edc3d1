"""One private row affects the messages only through the noisy answers, or the run lists the reason as not covered.

Each source below writes its files, with the changes `row` in one row, and returns its section `data`.
"""

import io
import re
import shutil
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pandas as pd
import pytest
from PIL import Image

from nashgossip.games.checks.privacy_caveats import REPEATABLE_NOISE, privacy_caveats
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.data.loading import prepared_data

pytestmark = [
    pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning"),
    pytest.mark.filterwarnings("ignore:play.baseline has no effect"),
]

N = 120
SITES = np.repeat(["A", "B"], N // 2)
LABELS = np.r_[0, np.random.default_rng(0).integers(2, size=N - 1)]
NAMES = np.array(["cold", "flu", "rare"])
ILLNESS = {"kind": "categorical", "categories": NAMES.tolist()}
LEVEL = {"kind": "real", "bounds": [0, 10], "decimals": 2}

MIXTURE = {"model": {"kind": "low-rank-mixture"}}
CLIPPED = {**MIXTURE, "privacy.clip": 3.0}
TREES = {"model": {"kind": "trees"}}
BAYES = {"model": {"kind": "naive-bayes"}}
FAMILY = {"model": {"family": "class-conditional-product", "smoothing": 1.0}, "privacy.clip": 3.0}


def uniform(*shape):
    return np.random.default_rng(1).random(shape)


def with_row(columns, row):
    columns = {name: values.copy() for name, values in columns.items()}
    for name, value in row.items():
        columns[name][0] = value
    return columns


def png(pixels):
    stream = io.BytesIO()
    Image.fromarray((255 * pixels).astype(np.uint8)).save(stream, "PNG")
    return stream.getvalue()


def wav(samples):
    import soundfile

    stream = io.BytesIO()
    soundfile.write(stream, samples, 16_000, format="WAV")
    return stream.getvalue()


def patients(row, *, labelled=slice(None)):
    illness = np.full(N, None)
    illness[labelled] = NAMES[LABELS][labelled]
    level = (10 * uniform(N)).round(2).astype(object)
    age = uniform(N, 2)[:, 1].round(2)
    return pd.DataFrame(with_row({"site": SITES, "illness": illness, "level": level, "age": age}, row))


def table(row, suffix="csv", *, gaps=False, labelled=slice(None)):
    frame = patients(row, labelled=labelled)
    if suffix == "json":
        frame.to_json("rows.json", orient="records")
    else:
        getattr(frame, f"to_{suffix.replace('xlsx', 'excel')}")(f"rows.{suffix}", index=False)
    columns = {"illness": {**ILLNESS, "gaps": gaps}, "level": {**LEVEL, "gaps": gaps}, "age": LEVEL}
    data = {"source": "table", "file": f"rows.{suffix}", "label": "illness", "player": "site"}
    return {**data, "schema": {"columns": columns}}


def table_with_gaps(row):
    return table(row, gaps=True)


def table_without_owners(row):
    return {**table(row, gaps=True), "player": None, "drop": ["site"]}


def site_without_labels(row):
    return table(row, gaps=True, labelled=SITES == "B")


def table_per_site(row):
    data = site_without_labels(row)
    for site, rows in pd.read_csv("rows.csv").groupby("site"):
        rows.drop(columns="site").to_csv(f"{site}.csv", index=False)
    return {**data, "file": None, "player": None, "players": {"0": {"file": "A.csv"}, "1": {"file": "B.csv"}}}


def tables_read_separately(row):
    return {**table_per_site(row), "classes": NAMES.tolist()}


def workbook(row):
    return table(row, "xlsx", gaps=True)


def workbook_without_owners(row):
    return {**workbook(row), "player": None, "drop": ["site"]}


def parquet_table(row):
    return table(row, "parquet", gaps=True)


def json_table(row):
    return table(row, "json", gaps=True)


def table_without_schema(row):
    return {**table(row), "schema": None}


def saved(row, **columns):
    np.savez("rows.npz", **with_row({"y": LABELS, **columns}, row))
    return {"source": "npz", "file": "rows.npz", "label": "y", "options": {"classes": 3}}


def arrays(row):
    return saved(row, x=uniform(N, 4))


def arrays_with_missing_cells(row):
    return saved(row, x=np.where(uniform(4, N).T < 0.3, np.nan, uniform(N, 4)))


def integers(row):
    return saved(row, x=(3 * uniform(N, 4)).astype(np.int16))


def arrays_with_owners(row):
    return {**saved(row, x=uniform(N, 4), site=SITES), "player": "site"}


def arrays_without_classes(row):
    return {**arrays(row), "options": {}}


def arrays_without_labels(row):
    np.savez("rows.npz", **with_row({"x": uniform(N, 4)}, row))
    return {"source": "npz", "file": "rows.npz"}


def arrays_with_named_classes(row):
    data = saved(row, x=uniform(N, 4) > 0.5, y=NAMES[LABELS])
    return {**data, "options": {}, "classes": NAMES.tolist()}


def arrays_of_an_unknown_class(row):
    np.savez("A.npz", **with_row({"x": uniform(N, 4) > 0.5, "y": np.full(N, "unknown")}, row))
    data = arrays_with_named_classes({})
    return {**data, "players": {"0": {"file": "A.npz", "unlabelled": "unknown"}}}


def site_without_a_view(row):
    view = np.where((SITES == "A")[:, None], np.nan, uniform(N, 2))
    return {**saved(row, x=uniform(N, 4), view=view, site=SITES), "player": "site"}


def byte_images(row):
    return saved(row, x=(255 * uniform(N, 4, 4)).astype(np.uint8))


def bytes_of_bits(row):
    return saved(row, x=(uniform(N, 4, 4) > 0.5).astype(np.uint8))


def booleans(row):
    return saved(row, x=uniform(N, 8, 8) > 0.5)


def pictures():
    return np.array([png(pixels) for pixels in uniform(N, 4, 4)], object)


def parquet_images(row):
    pd.DataFrame(with_row({"image": pictures(), "label": LABELS}, row)).to_parquet("rows.parquet")
    return {"source": "images", "file": "rows.parquet", "options": {"classes": 3, "colour": False, "size": 4}}


def parquet_images_of_any_colour(row):
    return {**parquet_images(row), "options": {"classes": 3}}


def written(row, contents, suffix):
    """Writes the files SITE/CLASS/NUMBER, and returns their paths."""
    columns = with_row({"content": contents, "label": LABELS}, row)
    paths = [Path(SITES[k], NAMES[label], f"{k:03}.{suffix}") for k, label in enumerate(columns["label"])]
    for site in "AB":
        shutil.rmtree(site, ignore_errors=True)
    for path, content in zip(paths, columns["content"], strict=True):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
    return paths


def image_folder(row):
    written(row, pictures(), "png")
    return {"source": "images", "file": "A", "classes": NAMES.tolist(), "options": {"size": 4}}


def image_folder_per_site(row):
    return {**image_folder(row), "players": {"1": {"file": "B"}}, "holdout": 0}


def patch_features(row):
    return {**image_folder_per_site(row), "options": {}, "encoders": {"x": "patches"}}


def audio_folder(row):
    written(row, np.array([wav(samples) for samples in uniform(N, 800)], object), "wav")
    return {"source": "audio", "file": "A", "classes": NAMES.tolist()}


def audio_folder_per_site(row):
    return {**audio_folder(row), "players": {"1": {"file": "B"}}, "holdout": 0}


def table_of_paths(row):
    paths = written(row, pictures(), "png")
    pd.DataFrame({"image": paths, "illness": [path.parent.name for path in paths]}).to_csv("rows.csv", index=False)
    entry = {"source": "table", "file": "rows.csv", "size": 4}
    return {"label": "illness", "players": {"default": entry}, "schema": {"columns": {"illness": ILLNESS}}}


def lengths(texts):
    return np.array([[len(text) / 10, text.count("a")] for text in texts])


def texts(row):
    columns = {"text": np.array([f"a text {k}" for k in range(N)], object), "label": NAMES[LABELS]}
    pd.DataFrame(with_row(columns, row)).to_csv("rows.csv", index=False)
    return {"source": "text", "file": "rows.csv", "classes": NAMES.tolist(), "encoders": {"text": lengths}}


def arrays_in_memory(row):
    return {"source": with_row({"x": uniform(N, 4), "y": LABELS}, row), "label": "y", "options": {"classes": 3}}


class Items:
    """A data set with the protocol of torch."""

    def __init__(self):
        with np.load("rows.npz") as stored:
            self._rows = list(zip(stored["x"], stored["y"], strict=True))

    def __len__(self):
        return len(self._rows)

    def __getitem__(self, k):
        return self._rows[k]


def own_loader(row):
    arrays(row)
    return {"source": Items}


class Seen(NamedTuple):
    """What one run shows. `owned` has the training and held-out rows of each player, and `trained` its row count."""

    messages: list
    owned: list
    trained: list
    caveats: str


UNCHOSEN = {"privacy.selection": 0}


def played(data, settings):
    content = {
        "topology": {"generator": "complete", "arguments": {"n": 2}},
        "data": data,
        "privacy": {"epsilon": 8.0, "secret": False},
        "seed": 2**40,
        "play": {"runner": "rounds", "moves": 2, "samples": 40, "measure": 0, "baseline": False},
    }
    experiment = load_experiment(content | {"model": settings["model"]}, settings)
    run = prepare(experiment, examined=False)
    messages = []

    def note(sender, receiver, message):
        messages.append((sender, receiver, message.content.space, message.content.digest(), repr(message.weights)))

    list(run.playthrough(on_delivery=note))
    assert messages
    parts = prepared_data(experiment, run.game.players, [0, 1]).parts.values()
    owned = [[rows_in(part.shard.train), rows_in(part.shard.holdout)] for part in parts]
    trained = [spec.rows for spec in run.game.specs.values()]
    return Seen(messages, owned, trained, " ".join(one for one in privacy_caveats(run.game) if one != REPEATABLE_NOISE))


def rows_in(batch):
    return {batch.select(slice(k, k + 1)).digest() for k in range(len(batch))}


def moved_rows(before, after):
    """Counts the rows that have left a player's training or held-out rows. The replaced row counts as one."""
    players = zip(before.owned, after.owned, strict=True)
    return sum(len(old - new) for pair in players for old, new in zip(*pair, strict=True))


def require_covered(answers, source, rows, settings, caveats=""):
    before = played(source({}), settings)
    assert answers.recorded
    for row in rows:
        answers.rewind()
        after = played(source(row), settings)
        assert moved_rows(before, after) <= 1, row
        assert after.trained == before.trained, row
        assert after.messages == before.messages, row
        assert after.caveats == before.caveats
        assert re.fullmatch(caveats, before.caveats)


def by_name(value):
    if isinstance(value, dict):
        return "-".join(str(one)[:40] for one in value.values())
    return getattr(value, "__name__", "")


PATIENTS = [{"illness": "rare", "level": 1e300}, {"illness": None, "level": None}]
TYPOS = [*PATIENTS, {"illness": "Pest; Ödem", "level": "1.234,5 kg"}]
EMPTY = dict.fromkeys(("site", "illness", "level", "age"))
VECTORS = [{"y": 2, "x": -1e100}, {"y": 1, "x": np.nan}]
COLOUR = png(np.ones((9, 5, 3)))
ALL_ROWS = {"data.holdout": 0}
TESTED = {"data.test_share": 0.2}


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("source", "rows", "settings"),
    [
        (table, TYPOS, FAMILY),
        (table_with_gaps, TYPOS, TREES | ALL_ROWS),
        (table_with_gaps, PATIENTS, MIXTURE | ALL_ROWS),
        (table_with_gaps, PATIENTS, BAYES | ALL_ROWS),
        (table_without_owners, [*PATIENTS, EMPTY], TREES | TESTED),
        (workbook_without_owners, [EMPTY], MIXTURE | TESTED),
        (site_without_labels, [{"illness": "flu"}], TREES | ALL_ROWS),
        (site_without_labels, [{"illness": "flu"}], MIXTURE | ALL_ROWS),
        (site_without_labels, [{"illness": "flu"}], BAYES | ALL_ROWS),
        (table_per_site, [{"illness": "flu"}], TREES | TESTED),
        (tables_read_separately, [{"illness": "flu"}], TREES | TESTED),
        (workbook, TYPOS, TREES),
        (parquet_table, PATIENTS, TREES),
        (json_table, TYPOS, TREES),
        (arrays, VECTORS, CLIPPED | TESTED),
        (arrays, VECTORS[:1], FAMILY | TESTED),
        (arrays, [{"x": [np.nan, 9, 9, 9]}], CLIPPED | TESTED),
        (arrays_with_missing_cells, VECTORS, CLIPPED | ALL_ROWS),
        (integers, [{"x": -7}], CLIPPED | TESTED),
        (arrays_with_owners, VECTORS, CLIPPED | TESTED),
        (arrays_in_memory, VECTORS, CLIPPED | TESTED),
        (arrays_with_named_classes, [{"y": "rare"}, {"y": ""}], MIXTURE | TESTED),
        (arrays_of_an_unknown_class, [{"y": "flu"}], MIXTURE | ALL_ROWS),
        (site_without_a_view, [{"view": 1.0}], CLIPPED | ALL_ROWS),
        (byte_images, [{"y": 2, "x": 255}], MIXTURE | TESTED),
        (parquet_images, [{"image": COLOUR, "label": 2}], MIXTURE | TESTED),
        (image_folder_per_site, [{"content": COLOUR, "label": 2}], MIXTURE),
        pytest.param(patch_features, [{"content": COLOUR, "label": 2}], CLIPPED, marks=pytest.mark.slow),
        (audio_folder_per_site, [{"content": wav(np.sign(uniform(9000) - 0.5)), "label": 2}], CLIPPED),
        (table_of_paths, [{"content": COLOUR, "label": 2}], MIXTURE | TESTED),
    ],
    ids=by_name,
)
def test_a_replaced_row_changes_no_owner_and_no_message(answers, source, rows, settings):
    require_covered(answers, source, rows, settings)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    "settings",
    [
        {"data.split": {"kind": "indices", "options": {"indices": [list(range(50)), list(range(50, N))]}}},
        {"data.holdout": 0.5},
        {"alpha.self_weight": 0.37, **BAYES, **ALL_ROWS},
        {"data.split": {"kind": "quantity", "options": {"concentration": 5.0}}},
        {"data.train_rows": 30},
        {"data.missing": {"default": {"x": 0.3}}},
        {"data.noise": 0.1},
        {"gossip.balanced": True, "gossip.encoding": "compact-8"},
        {"gossip.weights": "rows"},
        {"gossip.sampling": "stratified", **BAYES},
        {"play.runner": "virtual", "gossip.style": "push-pull", "network.bandwidth": 1e5},
        {"play.exchange": "fedavg", **BAYES, **ALL_ROWS},
        {"play.exchange": "d-psgd", **BAYES, **ALL_ROWS},
        {"privacy.secret": True},
    ],
    ids=by_name,
)
def test_no_setting_lets_a_replaced_row_show(answers, settings):
    require_covered(answers, arrays, VECTORS, CLIPPED | settings)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("source", "rows", "kind", "options"),
    [
        (table_with_gaps, PATIENTS, "dependency-network", {}),
        (site_without_labels, [{"illness": "flu"}], "dependency-network", {}),
        (booleans, [{"y": 2, "x": True}], "hvae", {"latents": {"z": 4}, "label": True}),
        (byte_images, [{"y": 2, "x": 255}], "flow", {"scaling": [0.5, 0.3]}),
    ],
    ids=by_name,
)
def test_a_replaced_row_reaches_a_network_only_through_noisy_gradients(gradients, source, rows, kind, options):
    model = {"kind": kind, "options": {"steps": 2, "batch": 30, **options}}
    settings = {"model": model, "privacy.noise": 2.0, **ALL_ROWS}
    require_covered(gradients, source, rows, settings)


@pytest.mark.slow_after(2)
@pytest.mark.parametrize(
    ("source", "row", "settings", "caveat"),
    [
        (table_without_schema, {"illness": "rare"}, TREES | UNCHOSEN, "kinds, categories, scales and decimals"),
        (arrays_without_classes, {"y": 2}, CLIPPED | UNCHOSEN, "kinds and categories of y"),
        (arrays_without_labels, {"x": np.nan}, CLIPPED | ALL_ROWS, "rows that are empty throughout"),
        (bytes_of_bits, {"x": 255}, MIXTURE, "kinds and categories of x"),
        (parquet_images_of_any_colour, {"image": png(np.ones((4, 4, 3)))}, MIXTURE, "option colour"),
        (image_folder, {"label": 2}, MIXTURE, "paths of the files"),
        (audio_folder, {"label": 2}, CLIPPED, "paths of the files"),
        (texts, {"text": "one\n\ntwo"}, CLIPPED, "split into several rows"),
        (texts, {"text": None}, CLIPPED, "your own encoder"),
        (own_loader, {"y": 2}, CLIPPED | UNCHOSEN, "the loader"),
        (arrays, {"y": 1}, CLIPPED | {"data.split": {"kind": "few", "options": {"rows_per_class": 9}}}, "the split"),
        (arrays, {"y": 2}, CLIPPED | TESTED | {"data.blind": False}, "data.blind"),
    ],
    ids=by_name,
)
def test_whatever_a_replaced_row_can_change_is_listed_as_not_covered(answers, source, row, settings, caveat):
    before = played(source({}), settings)
    answers.rewind()
    after = played(source(row), settings)
    assert moved_rows(before, after) > 1 or after.messages != before.messages or after.trained != before.trained
    assert caveat in before.caveats
    assert caveat in after.caveats


def test_the_replaced_row_changes_the_messages_if_the_answers_are_not_held_fixed(answers):
    before = played(arrays({}), CLIPPED | ALL_ROWS)
    assert played(arrays(VECTORS[0]), CLIPPED | ALL_ROWS).messages != before.messages
