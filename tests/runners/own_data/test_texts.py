"""Texts play without a setting, as objects and as files."""

import re
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import nashgossip as ng
from nashgossip.games.data.errors import DatasetNotFound
from nashgossip.games.metadata.texts import decode_texts
from nashgossip.runners import load_experiment
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.experiment import ExperimentError
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.own_data.arguments import data_and_settings

RNG = np.random.default_rng(0)
COAST = [" ".join(RNG.choice(["tide", "gull", "sail", "rope", "salt"], 8)) + "." for _ in range(40)]
PARK = ["".join(RNG.choice(["今天", "公园", "散步", "朋友", "😀"], 8)) + "。" for _ in range(40)]
FRAME = pd.DataFrame({"note": COAST + PARK, "label": ["coast"] * 40 + ["park"] * 40})
SMALL = {"play.samples": 40, "play.measure": 40, "after_play": ["leak"]}


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def prepared(data, player=None, settings=()):
    path, given, changes = data_and_settings(data, None, player, None, settings)
    return prepare(draft_experiment(path, [*given, *changes]).experiment())


def models(data, player=None, settings=()):
    """Returns the class of each player's model, with the names of its variables."""
    specs = prepared(data, player, settings).game.specs
    return [(spec.traits.name, *sorted(spec.variables.names)) for spec in specs.values()]


def written(files):
    for name, text in files.items():
        Path("data", name).parent.mkdir(parents=True, exist_ok=True)
        Path("data", name).write_text(text, "utf-8")
    return "data"


def test_sites_generate_each_others_texts_and_report_the_copied_share():
    run = ng.run_data({"coast": [*COAST, None, ""], "park": PARK}, settings=SMALL, progress=False)
    texts = "".join(ng.generate(run, "coast", rows=100).table()["text"])
    assert "gull" in texts
    assert "园" in texts
    assert "\ufffd" not in texts
    assert len(re.findall(r"\d %", run.summary["leak"]["sentence"])) == 2


def test_rows_without_a_text_neither_remove_it_from_the_distance_nor_shift_the_target():
    frame = FRAME.assign(label=["x", "y"] * 40)
    coast = pd.concat([frame[:40], pd.DataFrame({"note": [None] * 40, "label": "x"})])
    settings = {"after_play": [], "model.personal.kind": None, "play.samples": 400, "gossip.balanced": False}
    settings |= {"model.release": "public"}  # Protection would shift the first messages too.
    run = ng.run_data({"a": coast, "b": frame[40:]}, label="label", settings=settings, progress=False)
    assert run.summary["mmd"]["note"] is None
    assert run.summary["mmd"]["first_error"] < 0.2 * run.summary["mmd"]["first"]
    assert not run.frame("sources").empty


def test_a_label_gives_a_predictor_that_knows_the_classes_of_other_sites():
    run = ng.run_data({"a": FRAME[:40], "b": FRAME[40:]}, label="label", settings=SMALL, progress=False)
    probabilities = ng.predict(run, FRAME[["note"]], player="a", typed=True)
    assert probabilities.idxmax(axis=1).tolist() == FRAME["label"].tolist()
    for count in (1, 2, 80):
        of_strings = ng.predict(run, list(FRAME["note"][:count]), player="a", typed=True)
        np.testing.assert_allclose(of_strings, probabilities[:count], rtol=1e-5)
    assert len(ng.predict(run, ["tide", "tide", "", "gull " * 999], player="a")) == 4
    for missing in ("folder", ["note.txt"], ["notes.csv"]):
        with pytest.raises(DatasetNotFound):
            ng.predict(run, missing, player="a")


@pytest.mark.parametrize(
    ("data", "names"),
    [(COAST, ["text"]), (pd.Series(PARK), ["text"]), ((COAST + PARK, list(FRAME["label"])), ["label", "x"])],
)
def test_bare_texts_get_simulated_sites(data, names):
    assert models(data) == [("TextNgramModel", *names)] * 3


@pytest.mark.parametrize("other", [RNG.normal(size=80), PARK + COAST])
def test_texts_beside_another_feature_are_refused_with_settings_that_work(other):
    frame = FRAME.assign(other=other)
    with pytest.raises(ValueError, match="note: .*holds phrases.*data.columns.*--drop note"):
        prepared(frame)
    alone = {"data.columns": ["note"], "data.encoders": {"note": None}}
    assert models(frame, settings=alone)[0] == ("TextNgramModel", "label", "note")
    assert models(frame, settings={"data.drop": ["note"]})[0][1:] == ("label", "other")


def test_repeated_phrases_and_names_beside_another_feature_are_no_texts():
    frame = FRAME.assign(note=COAST[:16] * 5, who=BESIDE_TEXTS["author"], age=RNG.normal(size=80))
    assert models(frame)[0] == ("TreeModel", "age", "label", "note")


def test_strings_without_spaces_are_texts_if_they_are_alone():
    assert models({"a": WORDS[:30], "b": WORDS[10:]}) == [("TextNgramModel", "text")] * 2


def test_texts_are_one_of_several_modalities():
    rng = np.random.default_rng(1)
    others = {"eye": {"image": rng.random((80, 3, 3)), "label": FRAME["label"]}}
    others["clerk"] = FRAME[["label"]].assign(age=rng.normal(size=80))
    kinds = sorted(kind for kind, *_ in models({"writer": FRAME, **others}))
    assert kinds == ["LowRankMixtureModel", "TextNgramModel", "TreeModel"]


@pytest.mark.parametrize(
    ("pattern", "player", "expected"),
    [
        ("{kind}/{k}.txt", None, [("TextNgramModel", "folder", "text")] * 3),
        ("{kind}/{k}.txt", "folder", [("TextNgramModel", "text")] * 2),
        ("site{site}/{kind}/{k}.txt", None, [("TextNgramModel", "folder", "text")] * 2),
        ("{k}.txt", None, [("TextNgramModel", "text")] * 3),
    ],
)
def test_folders_of_documents(pattern, player, expected):
    files = {pattern.format(k=k, site=k % 2, kind=kind): text for k, text, kind in FRAME.itertuples()}
    assert models(written(files), player) == expected


def test_suffixes_in_capitals():
    files = {f"{kind}/{k}.TXT": text for k, text, kind in FRAME.itertuples()}
    assert models(written(files))[0][0] == "TextNgramModel"


def test_a_few_files_of_lines_are_sites_unless_they_are_tables():
    assert models(written({"a.txt": "\n".join(COAST), "b.txt": "\n".join(PARK)})) == [("TextNgramModel", "text")] * 2
    table = pd.DataFrame({"age": np.arange(80) % 30 / 7, "label": FRAME["label"]}).to_csv(sep=" ", index=False)
    assert models(written({"a.txt": table, "b.txt": table})) == [("TreeModel", "age", "label")] * 2


WORDS = [text.replace(" ", "") for text in COAST]


@pytest.mark.parametrize("first", [WORDS, WORDS[:30], COAST[:2], np.array(WORDS), pd.Series(WORDS), ["yes", "no"] * 9])
def test_a_site_with_single_words_or_few_texts_is_kept(first):
    assert models({"a": first, "b": PARK}) == [("TextNgramModel", "text")] * 2


@pytest.mark.parametrize("count", [5, 6, 7])
def test_sites_play_if_they_have_enough_texts_together(count):
    assert models({"a": COAST[:6], "b": PARK[:count]}) == [("TextNgramModel", "text")] * 2


@pytest.mark.parametrize(
    "data", [COAST[:10], {"a": COAST[:2], "b": PARK[:2]}, {"a": COAST[:3], "b": PARK[:4]}, FRAME[35:45]]
)
def test_too_few_texts_are_refused_with_the_number_needed(data):
    with pytest.raises(ValueError, match="more than 10"):
        ng.run_data(data)


def leak_sentence(texts, order):
    sites = {"a": texts[::2], "b": texts[1::2]}
    settings = {**SMALL, "model.options": {"order": order}, "model.release": "public"}
    run = ng.run_data(sites, settings=settings, progress=False)
    return run.summary["leak"]["sentence"]


def test_copying_is_called_a_leak_unless_duplicates_hide_it():
    rng = np.random.default_rng(2)
    texts = [" ".join(map("".join, rng.choice(list("abcdefghij"), (8, 3)))) for _ in range(60)]
    assert re.search("copying is a (moderate|serious) leak", leak_sentence(texts, 8))
    assert "copying" not in leak_sentence(texts, 2)
    assert "shows little" in leak_sentence([f"{text} {k}" for text in texts[:15] for k in range(6)], 8)


def test_the_quick_check_finds_members_by_their_frequent_words_unless_they_are_protected():
    rng = np.random.default_rng(0)
    vocabulary = ["".join(letters) for letters in rng.choice(list("aeioubdklmnrst"), (400, 4))]
    shares = 1 / np.arange(3, 403)
    texts = [" ".join(rng.choice(vocabulary, 14, p=shares / shares.sum())) for _ in range(1200)]
    sites = {"a": texts[::2], "b": texts[1::2]}
    settings = {"play.runner": "rounds", "play.moves": 1, "play.baseline": False, "after_play": ["leak"]}
    settings |= {"data.test_share": 0, "data.holdout": 0.5, "model.options": {"order": 5}}
    protected = ng.run_data(sites, settings=settings, progress=False)
    public = ng.run_data(sites, settings=settings | {"model.release": "public"}, progress=False)
    assert protected.summary["leak"]["auc"] <= 0.7 < public.summary["leak"]["auc"]
    assert set(vocabulary[:10]) <= set(" ".join(ng.generate(protected, "a", rows=200).table()["text"]).split())


def texts_of(ready):
    """Returns the private texts of all players, which have no test rows here."""
    batches = [spec.data[0] if isinstance(spec.data, tuple) else spec.data for spec in ready.game.specs.values()]
    return [text for batch in batches for text in decode_texts(batch["text"])]


ALL_ROWS = {"data.test_share": 0, "data.holdout": 0}


@pytest.mark.parametrize("as_files", [False, True])
def test_the_longest_text_stays_whole(as_files):
    texts = [*COAST, "tide " * 500 + "ends here"]
    data = written({f"{k}.txt": text for k, text in enumerate(texts)}) if as_files else texts
    assert sorted(texts_of(prepared(data, settings=ALL_ROWS))) == sorted(texts)


def test_a_row_fits_the_longest_test_text():
    test = pd.DataFrame({"note": ["tide " * 300 + "end", "a new text"], "label": "coast"})
    spec = prepared(FRAME, settings={"data.test": test}).game.specs[0]
    assert spec.variables["note"].shape == (1503,)


def test_a_very_long_cell_is_cut_only_on_request():
    texts = [*COAST, "tide " * 999 + "end"]
    with pytest.raises(ExperimentError, match=r"4,998 bytes.*length=\d+.*length=4998"):
        prepared(texts)
    assert max(map(len, texts_of(prepared(texts, settings={**ALL_ROWS, "data.options.length": 100})))) == 100


def test_a_very_long_document_is_split():
    files = {f"{k}.txt": text for k, text in enumerate([*COAST, "wave " * 999 + "end"])}
    words = " ".join(texts_of(prepared(written(files), settings=ALL_ROWS))).split()
    assert (words.count("wave"), words.count("end")) == (999, 1)


BESIDE_TEXTS = {
    "url": [f"https://example.org/page/{k}" for k in range(80)],
    "seen": pd.date_range("2021-03-01", periods=80, freq="37min").strftime("%Y-%m-%dT%H:%M:%SZ"),
    "author": [
        f"Anna {first}{last} Smith" for first in "BCDFGHKLMN" for last in ("a", "e", "i", "o", "u", "y", "au", "ei")
    ],
    "where": [f"{street} Road {k}, Leeds" for k in range(20) for street in ("High", "Mill", "Park", "York")],
    "language": "en",
}


def test_identifiers_beside_texts_are_left_out_and_named():
    source, given, _ = data_and_settings(FRAME.assign(**BESIDE_TEXTS), None, None, None, ())
    draft = draft_experiment(source, given)
    assert draft.content["data"]["columns"] == ["note"]
    assert any(note.endswith(", ".join(BESIDE_TEXTS)) for note in draft.notes)


@pytest.mark.parametrize("name", ["subject", "name", "user"])
def test_the_name_of_a_column_does_not_hide_its_texts(name):
    assert models(FRAME.rename(columns={"note": name}))[0] == ("TextNgramModel", "label", name)


def test_listed_texts_do_not_become_categories_unasked():
    frame = FRAME.assign(age=RNG.normal(size=80))
    settings = {"data.columns": ["note", "age"]}
    with pytest.raises(ExperimentError, match="note: it holds phrases"):
        prepared(frame, settings=settings)
    assert models(frame, settings=settings | {"data.options.kinds": {"note": "categorical"}})[0][0] == "TreeModel"


def test_a_few_texts_play_if_they_are_declared():
    assert (
        models(FRAME[35:45], settings={"data.encoders": {"note": None}, "data.split.kind": "iid"})[0][0]
        == "TextNgramModel"
    )


def test_notes_count_the_rows_of_each_folder():
    files = {f"site{k % 2}/{kind}/{k}.txt": text for k, text, kind in FRAME.itertuples()}
    assert sum("40 rows" in note for note in prepared(written(files)).notes) == 2


def test_lines_that_are_no_texts_play_only_on_request():
    file = written({"links.txt": "\n".join(BESIDE_TEXTS["url"])}) + "/links.txt"
    with pytest.raises(ExperimentError, match=r"links\.txt are no texts: strings are texts if.*options\.by=line"):
        prepared(file)
    assert models(file, settings={"data.options.by": "line"})[0] == ("TextNgramModel", "text")


def test_the_settings_of_a_finding_work_in_an_experiment_file():
    FRAME.assign(age=RNG.normal(size=80)).to_csv("notes.csv", index=False)
    data = {"source": "table", "file": "notes.csv", "label": "label"}
    plan = {"name": "notes", "topology": {"generator": "ring", "arguments": {"n": 3}}}
    with pytest.raises(ExperimentError, match="note: .*holds phrases"):
        prepare(load_experiment(plan | {"data": data}))
    alone = data | {"columns": ["note"], "encoders": {"note": None}}
    assert prepare(load_experiment(plan | {"data": alone})).game.specs[0].traits.name == "TextNgramModel"
