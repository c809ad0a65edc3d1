"""Players with their own sources, encoders and missing labels, and the labelling of new files."""

import tarfile
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import yaml
from PIL import Image
from typer.testing import CliRunner

from nashgossip import runners
from nashgossip.games import load_dataset
from nashgossip.games.data.preprocessing.encoders.log_mel import LogMel
from nashgossip.games.data.readers.media.audio import read_audio
from nashgossip.runners.cli.main import app
from nashgossip.runners.experiments.building import game_and_data
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.remote_rows import spec_sources
from nashgossip.topology._support import names

from .....summaries import answer_here

soundfile = pytest.importorskip("soundfile")

PITCHES = {"high": 2000, "low": 300, "middle": 900}
EYE = {"source": "images", "file": "images", "variable": "image"}
BOTH = {"source": "table", "file": "pairs/pairs.csv"}
EAR = {"source": "audio", "file": "sounds", "variable": "speech"}
CALLS = []


def means(values, power=1):
    CALLS.append(len(values))
    return [[np.mean(value) ** power, np.std(value)] for value in values]


def lengths(texts):
    return [[len(text), text.count("a")] for text in texts]


def constant_size(values):
    return np.zeros((1, 2))


def tone(path, name, rng):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    wave = 0.5 * np.sin(2 * np.pi * PITCHES[name] * np.arange(800) / 8000) + rng.normal(0, 0.02, 800)
    soundfile.write(path, wave, 8000)


def picture(path, name, rng):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    pixels = rng.integers(0, 40, (3, 3), np.uint8)
    pixels[list(PITCHES).index(name)] += 200
    Image.fromarray(pixels).save(path)


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(names, "_TRUSTED", [__name__])
    rng, pairs = np.random.default_rng(0), []
    for name in PITCHES:
        tone(f"heard/{name}/0.wav", name, rng)
        for k in range(8):
            picture(f"images/{name}/{k}.png", name, rng)
            picture(f"pairs/{name}{k}.png", name, rng)
            tone(f"pairs/{name}{k}.wav", name, rng)
            tone(f"sounds/{name}{k}.wav", name, rng)
            pairs.append({"image": f"{name}{k}.png", "speech": f"{name}{k}.wav"})
    pd.DataFrame(pairs).to_csv("pairs/pairs.csv", index=False)


def content(players=None, **data):
    players = players or {"eye": EYE, "both": BOTH, "ear": EAR}
    order = list(players)
    return {
        "name": "mixed",
        "topology": {"generator": "edges", "arguments": {"edges": [order[k : k + 2] for k in range(len(order) - 1)]}},
        "data": {"players": players, "holdout": 0, **data},
        "model": {"kind": "low-rank-mixture", "release": "public"},  # A class has eight rows.
        "play": {"runner": "rounds", "moves": 4, "samples": 60, "measure": 0},
    }


def specs(players=None, **data):
    return runners.build_game(experiment_of(content(players, **data))).specs


def words(spec):
    return next(column.words for column in spec.columns if column.variable == "label")


def test_a_player_with_unlabelled_recordings_labels_new_files():
    Path("e.yaml").write_text(yaml.safe_dump(content()))
    assert CliRunner().invoke(app, ["run", "e.yaml", "--out", "run"]).exit_code == 0
    assert runners.classify("run", "heard", player="ear").idxmax(axis=1).tolist() == list(PITCHES)
    assert runners.classify("run", "pairs/pairs.csv", player="ear").idxmax(axis=1).tolist()[::8] == list(PITCHES)
    np.savez("new.npz", image=np.asarray(Image.open("images/low/0.png"))[None])
    assert runners.classify("run", ["new.npz", "images/high/0.png"], player="eye").idxmax(axis=1).to_dict() == {
        "new.npz:1": "low",
        "images/high/0.png": "high",
    }
    pictures = [Path(f"images/{name}/0.png") for name in PITCHES]
    expected = runners.classify("run", pictures, player="eye")
    encoded = [file.read_bytes() for file in pictures]
    for cells in (encoded, [{"bytes": one, "path": None} for one in encoded]):
        for column in ("scan", "image"):
            pd.DataFrame({column: cells}).to_parquet("new.parquet")
            np.testing.assert_array_equal(runners.classify("run", "new.parquet", player="eye"), expected)
    np.savez("other.npz", scan=np.zeros((1, 3, 3)))
    with pytest.raises(ValueError, match="give its columns or arrays these names"):
        runners.classify("run", "other.npz", player="eye")
    printed = CliRunner().invoke(app, ["classify", "run", "--player", "ear", "heard/low/0.wav"])
    assert printed.stdout.startswith("heard/low/0.wav: low (")
    with pytest.raises(ValueError, match=r"0\.png is read as image, which fits none of the model's variables"):
        runners.classify("run", "images/low/0.png", player="ear")


def test_a_new_table_gets_the_scale_of_the_private_rows_and_the_personal_model():
    rng = np.random.default_rng(0)
    frame = pd.DataFrame({"fever": np.r_[rng.normal(37, 0.2, 30), rng.normal(40, 0.2, 30)].round(2)})
    frame.assign(ill=["no"] * 30 + ["flu"] * 30).to_csv("rows.csv", index=False)
    pd.DataFrame({"Fever": [40.1, 36.9]}).to_csv("new.csv", index=False)
    plan = content({"a": {}, "b": {}}, source="table", file="rows.csv", label="ill", test_share=0.2)
    plan["model"] = {"kind": "empirical", "personal": {"kind": "naive-bayes"}}
    Path("e.yaml").write_text(yaml.safe_dump(plan))
    assert CliRunner().invoke(app, ["run", "e.yaml", "--out", "run"]).exit_code == 0
    assert runners.classify("run", "new.csv", player="a").idxmax(axis=1).tolist() == ["flu", "no"]


def test_classified_labels_are_not_written_as_formulas():
    labels = np.arange(60) % 3
    x = np.random.default_rng(0).normal(10 * labels)
    np.savez("rows.npz", x=x, label=np.array(["=1+1", "class", "row"])[labels])
    np.savez("@new.npz", x=x[:1])
    runners.run_experiment(content({"a": {}, "b": {}}, source="npz", file="rows.npz", label="label"), out="run")
    result = CliRunner().invoke(app, ["classify", "run", "--player", "a", "@new.npz", "--out", "labels.csv"])
    assert result.exit_code == 0
    header, row = Path("labels.csv").read_text("utf-8").splitlines()
    assert header == "row,class,'=1+1,class,row"
    assert row.startswith("'@new.npz:1,'=1+1,")


def test_classes_match_by_name_and_labels_may_be_missing():
    pd.DataFrame({"speech": ["sounds/low0.wav"] * 3, "kind": ["low", None, "deep"]}).to_csv("t.csv", index=False)
    game = specs(
        {"eye": EYE, "table": {"source": "table", "file": "t.csv", "label": "kind"}, "ear": EAR}, label="label"
    )
    assert {words(spec) for spec in game.values()} == {("deep", "high", "low", "middle")}
    labelled, unlabelled = game["table"].parts
    assert (labelled["label"].tolist(), unlabelled.space.names) == ([2, 0], ("speech",))
    assert set(game["eye"].parts[0]["label"]) == {1, 2, 3}
    assert (game["ear"].parts[0].space.names, game["ear"].variables.names) == (("speech",), ("label", "speech"))


def test_numbered_classes_need_a_list_to_meet_named_ones():
    np.savez("a.npz", image=np.zeros((3, 3, 3)), label=[0, np.nan, 1])
    players = {"eye": EYE, "a": {"source": "npz", "file": "a.npz"}}
    with pytest.raises(ValueError, match="a numbers its classes, but images names them"):
        specs(players)
    game = specs(players, classes=["middle", "low", "high"])
    assert (words(game["a"]), game["a"].parts[0]["label"].tolist()) == (("middle", "low", "high"), [0, 1])
    with pytest.raises(ValueError, match="images has the label high, expected one of middle, low"):
        specs(players, classes=["middle", "low"])


@pytest.mark.slow
def test_players_that_read_their_own_rows_agree_on_the_classes():
    plan = content(where="players") | {"play": {"runner": "ray"}}
    game, _, _, agreed = game_and_data(experiment_of(plan), answer_here)
    assert all(spec.data is None for spec in game.specs.values())
    for player, spec in specs().items():
        remote = spec_sources(agreed)(player)()
        assert (remote.variables, words(remote), remote.encoders) == (spec.variables, words(spec), spec.encoders)
        for name, array in spec.parts[0].arrays.items():
            np.testing.assert_array_equal(remote.parts[0][name], array)


def test_tables_keep_their_units_and_one_may_lack_the_label():
    pd.DataFrame({"level": [1.5, 2.5], "ill": ["no", "flu"]}).to_csv("a.csv", index=False)
    pd.DataFrame({"level": [100.5, 300.5], "other": [0.5, 1.5]}).to_csv("b.csv", index=False)
    game = specs({"a": {"file": "a.csv"}, "b": {"file": "b.csv"}}, source="table", label="ill")
    assert [spec.parts[0]["level"].tolist() for spec in game.values()] == [[1.5, 2.5], [100.5, 300.5]]
    schema = {"columns": {"level": {"kind": "real", "bounds": [0, 400], "decimals": 1}}}
    with pytest.raises(ValueError, match=r"'level' has the scale 0 ± 1 in a\.csv, but 200 ± "):
        specs({"a": {"file": "a.csv"}, "b": {"file": "b.csv", "source": "table", "schema": schema}}, source="table")


@pytest.mark.slow
def test_test_rows_pass_through_the_encoder_and_are_not_private_rows():
    plan = content({"eye": EYE, "both": BOTH, "ear": EAR | {"test": {"file": "heard"}}})
    [(player, rows)] = prepare(experiment_of(plan)).measurements.test.items()
    assert (player, rows["label"].tolist(), rows["speech"].shape) == ("ear", [0, 1, 2], (3, 64))
    with pytest.raises(ValueError, match="chooses the same rows"):
        prepare(experiment_of(content({"eye": EYE | {"test": {"file": "images"}}, "both": BOTH})))


@pytest.mark.slow
def test_features_are_cached_by_content_and_encoder(capsys):
    def encoded(**options):
        CALLS.clear()
        encoders = {"image": {"kind": f"{__name__}:means", "options": options}}
        assert specs({"eye": EYE, "both": BOTH}, encoders=encoders)["eye"].variables["image"].shape == (2,)
        return sum(CALLS)

    assert [encoded(), encoded(), encoded(power=2)] == [48, 0, 48]
    assert "encoding image: 24 values" in capsys.readouterr().err
    picture("images/low/0.png", "low", np.random.default_rng(1))
    assert encoded() == 1


def test_a_column_of_texts_meets_a_text_source():
    pd.DataFrame({"text": ["banana", "kiwi"], "label": ["x", None]}).to_csv("t.csv", index=False)
    players = {"a": {"source": "table", "file": "t.csv"}, "b": {"source": "text", "file": "t.csv"}}
    for spec in specs(players, encoders={"text": f"{__name__}:lengths"}).values():
        assert [(part["text"].tolist(), "label" in part.space) for part in spec.parts] == [
            ([[6, 3]], True),
            ([[4, 0]], False),
        ]


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("encoders", "own", "message"),
    [
        ({}, {"speech": {"kind": "log-mel", "options": {"bands": 8, "frames": 8}}}, r"'speech' has log-mel\(bands=16"),
        ({"speach": "log-mel"}, {}, "unknown variable in data.encoders, 'speach'; did you mean 'speech'"),
        ({"image": "log-mel"}, {}, "takes audio data, but image holds image data"),
        ({"speech": {"kind": "log-mel", "options": {"bands": 0}}}, {}, "the encoder log-mel cannot be loaded .*bands"),
        ({"image": f"{__name__}:constant_size"}, {}, r"returns the shape \(1, 2\) for images/high/0.png and 23 more"),
        ({"image": f"{__name__}:lengths"}, {}, r"lengths fails on images/high/0.png .*AttributeError"),
    ],
)
def test_a_wrong_encoder_is_refused(encoders, own, message):
    with pytest.raises(ValueError, match=message):
        specs({"eye": EYE, "both": BOTH, "ear": EAR | {"encoders": own}}, encoders=encoders)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("file", "data", "message"),
    [
        ("pairs/high1.wav", None, r"high1.wav \(speech in line 3 of pairs.csv\) does not exist"),
        ("pairs/high1.png", None, r"high1.png \(image in line 3 of pairs.csv\) does not exist"),
        ("sounds/low0.wav", b"", "sounds/low0.wav is not a readable recording"),
        ("sounds/low0.wav", b"RIFF1234", "sounds/low0.wav is not a readable recording"),
        ("pairs/high1.png", b"1234", r"line 3 of pairs.csv\) is not a readable image"),
    ],
)
def test_a_bad_file_is_named(file, data, message):
    Path(file).unlink() if data is None else Path(file).write_bytes(data)
    with pytest.raises(ValueError, match=message):
        specs()


def test_an_hour_and_no_samples_are_refused():
    for samples, message in ((360_000, "x lasts 3,600 s, expected at most 300 s"), (0, "x is a recording without")):
        soundfile.write("x.wav", np.zeros(samples), 100)
        with pytest.raises(ValueError, match=message):
            read_audio(Path("x.wav"), "x")


def test_log_mel_features_depend_on_neither_rate_nor_channels_nor_gain():
    def features(rate, channels, gain, pitch=440):
        wave = gain * np.sin(2 * np.pi * pitch * np.arange(rate // 2) / rate)
        soundfile.write("x.wav", np.tile(wave[:, None], channels), rate, "FLOAT")
        return LogMel()([read_audio(Path("x.wav"), "x")])[0]

    other_pitch = np.abs(features(8000, 1, 0.5) - features(8000, 1, 0.5, 880)).max()
    assert np.abs(features(8000, 1, 0.5) - features(44_100, 3, 0.01)).max() < other_pitch / 10
    assert np.abs(LogMel()([np.zeros(1), np.ones(5)])).max() <= 2.5


def test_fsdd_has_disjoint_parts_and_selects_speakers():
    with tarfile.open("recordings.tar.gz", "w:gz") as archive:
        for digit, speaker, take in ((1, "ann", 0), (2, "ann", 5), (3, "ann", 10), (4, "bob", 20)):
            archive.add("sounds/low0.wav", f"recordings/{digit}_{speaker}_{take}.wav")
    parts = ({"part": "test"}, {"part": "validation"}, {"part": "fit"}, {"speakers": ["ann"]}, {"takes": [11, 20]})
    assert [load_dataset("fsdd", root=".", **one).labels.tolist() for one in parts] == [[1], [2], [3, 4], [2, 3], [4]]


def test_sib200_keeps_each_training_sentence_in_one_language():
    from nashgossip.games.data.sets.sib200 import _LANGUAGES, _TOPICS

    rows = pd.DataFrame([{"index_id": k, "category": _TOPICS[k % 7], "text": f"s{k}"} for k in range(140)])
    for language in _LANGUAGES:
        Path(language).mkdir()
        rows.to_csv(f"{language}/train.tsv", sep="\t", index=False)
    data = load_dataset("sib200", root=".", topics_per_language=2)
    assert len(data) == len(np.unique(data.batch["text"], axis=0)) == 140
    assert [len(set(data.labels[data.batch["language"] == k])) for k in range(8)] == [2] * 8


@pytest.mark.slow
def test_pretrained_encoders_load_from_a_folder():
    transformers = pytest.importorskip("transformers")
    sizes = {"hidden_size": 8, "num_hidden_layers": 1, "num_attention_heads": 1, "intermediate_size": 8}
    transformers.ViTModel(transformers.ViTConfig(image_size=8, patch_size=4, **sizes)).save_pretrained("vit")
    Path("vit/preprocessor_config.json").write_text('{"image_processor_type": "ViTImageProcessor", "size": 8}')
    transformers.BertModel(transformers.BertConfig(vocab_size=6, **sizes)).save_pretrained("bert")
    Path("bert/vocab.txt").write_text("[PAD]\n[UNK]\n[CLS]\n[SEP]\n[MASK]\nkiwi\n")
    pd.DataFrame({"image": ["images/low/0.png"] * 2, "text": ["kiwi", "a kiwi"]}).to_csv("t.csv", index=False)
    players = {"eye": EYE, "both": {"source": "table", "file": "t.csv"}}
    encoders = {"image": {"kind": "image", "options": {"name": "vit"}}}
    encoders["text"] = {"kind": "sentence", "options": {"name": "bert"}}
    [rows] = specs(players, encoders=encoders)["both"].parts
    for name in ("image", "text"):
        np.testing.assert_allclose((rows[name] ** 2).mean(axis=1), 1, rtol=1e-5)
    with pytest.raises(ValueError, match="the image encoder 'images' cannot be loaded"):
        specs(players, encoders={"image": {"kind": "image", "options": {"name": "images"}}})
