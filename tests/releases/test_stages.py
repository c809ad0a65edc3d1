"""The options and states of format 11 become the release and the sender."""

import json
import shutil
import tarfile

import numpy as np
import pytest
import yaml

import nashgossip as ng
from nashgossip.agents import TreeModel
from nashgossip.runners import ExperimentError, load_experiment, load_study, read_study
from nashgossip.runners.experiments.files.loading import dump_experiment
from nashgossip.runners.storage.checkpoints import CheckpointStore
from nashgossip.runners.storage.formats import current_state, current_trial
from nashgossip.topology import trust

from ..runners.cli.pictures import no_layout as no_layout
from ..runners.cli.pictures import no_pictures as no_pictures
from .recorded import RECORDED
from .test_stored import invoke

DATA = {"topology": {"generator": "complete", "arguments": {"n": 3}}, "data": {"source": "digits", "train_rows": 150}}


class MyTrees(TreeModel):
    pass


class Bootstrap:
    def __init__(self, space, resample=False):
        self.space = space


def in_format_11(model=()):
    """Returns a written-out experiment without the keys of the stages."""
    content = yaml.safe_load(dump_experiment(load_experiment(DATA | {"model": {"kind": "trees"}})))
    del content["model"]["release"], content["model"]["sender"]
    content["model"] |= model
    content["play"] |= {"moves": 1, "samples": 20, "measure": 0, "baseline": False}
    return content


def stored(folder, name, content):
    (folder / "about.json").write_text(json.dumps({"format": 11}))
    (folder / name).write_text(yaml.safe_dump(content, sort_keys=False))
    return folder / name


def converted(folder, **model):
    return load_experiment(stored(folder, "experiment.yaml", in_format_11(model)), to_play=False).model


@pytest.mark.parametrize(
    ("kind", "options", "release", "sender", "kept"),
    [
        ("trees", {"clusters": True}, None, "generate", {"clusters": True}),
        ("trees", {"resample": True, "target": "y"}, None, "pass-on", {}),
        ("trees", {"faithful": True, "resample": True}, "public", "pass-on", {}),
        ("low-rank-mixture", {"faithful": True, "resample": True}, "public", "generate", {}),
        ("text-ngram", {"faithful": False}, "protected", "generate", {}),
        (
            "naive-bayes",
            {"generator": {"kind": "trees", "options": {"faithful": True, "leaf": 5}}},
            "public",
            "generate",
            {"generator": {"kind": "trees", "options": {"leaf": 5}}},
        ),
    ],
)
def test_options_become_stages(kind, options, release, sender, kept, tmp_path):
    model = converted(tmp_path, kind=kind, options=options)
    assert (model.release, model.sender, model.options) == (release, sender, kept)


def test_another_kind_does_not_inherit_the_stages(tmp_path):
    players = {"0": {"kind": "gmm"}, "1": {"options": {"resample": False}}, "2": {"kind": "trees"}}
    personal = {"kind": "trees", "options": {"faithful": True, "leaf": 5}}
    model = converted(tmp_path, options={"faithful": True, "resample": True}, players=players, personal=personal)
    assert model.players == {
        "0": {"kind": "gmm", "release": None, "sender": "generate"},
        "1": {"options": {}, "sender": "generate"},
        "2": {"kind": "trees"},
    }
    assert model.personal.options == {"leaf": 5}


def test_a_subclass_is_converted_but_another_class_keeps_its_option(tmp_path):
    trust(__name__)
    assert converted(tmp_path, kind=f"{__name__}:MyTrees", options={"resample": True}).sender == "pass-on"
    model = converted(tmp_path, kind=f"{__name__}:Bootstrap", options={"resample": True})
    assert (model.sender, model.options) == ("generate", {"resample": True})


def test_a_users_own_file_is_refused(tmp_path):
    file = tmp_path / "mine.yaml"
    file.write_text(yaml.safe_dump(DATA | {"model": {"kind": "trees", "options": {"faithful": True}}}))
    with pytest.raises(ExperimentError, match=r"model\.release"):
        ng.runners.build_game(load_experiment(file))


def test_a_study_derives_the_sender_only_if_it_derived_the_option(tmp_path):
    def model_of(experiment):
        return load_study(stored(tmp_path, "study.yaml", {"experiment": experiment})).base()["model"]

    assert model_of(in_format_11())["sender"] == "generate"
    for options, sender in (({}, None), ({"resample": False}, "generate")):
        experiment = in_format_11({"options": options})
        del experiment["play"]["samples"]
        assert model_of(experiment).get("sender") == sender


def test_the_candidates_of_a_study_are_converted(tmp_path):
    candidates = [{"model.options": {"faithful": True, "leaf": 5}}, {"model.options.resample": True}]
    tune = {"for": ["alpha.self_weight"], "set": {"data.test.part": "validation"}, "candidates": {"0.5": candidates}}
    study = {"experiment": in_format_11(), "vary": {"alpha.self_weight": [0.5]}, "objective": "max:accuracy_mean"}
    stored(tmp_path, "study.yaml", study | {"tune": tune})
    scored = [{"group": {"alpha.self_weight": 0.5}, "settings": one} for one in candidates]
    (tmp_path / "tuning.json").write_text(json.dumps({"objective": "", "seeds": 1, "candidates": scored}))
    assert [one.settings for one in read_study(tmp_path).tuning.candidates] == [
        {"model.options": {"leaf": 5}, "model.release": "public"},
        {"model.sender": "pass-on"},
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "values", "column", "cells"),
    [
        ("model.options.faithful", [False, True], "model.release", ["protected", "public"]),
        ("model.options", [{"leaf": 20}, {"faithful": True}], "model.options", ["{leaf: 20}", "{faithful: true}"]),
    ],
)
def test_a_study_that_varies_an_old_option_resumes(key, values, column, cells, tmp_path):
    figures = {"sent": {"kind": "dots", "x": key, "y": ["bytes"]}}
    study = {"experiment": in_format_11(), "set": {"model.options.resample": True}, "vary": {key: values}}
    stored(tmp_path, "study.yaml", study | {"seeds": [0], "figures": figures})
    row = {"trial": 0, "point": 0, "replicate": 0, key: values[0], "seed": 0, "outcome": "budget reached", "bytes": 1}
    (tmp_path / "trials").mkdir()
    (tmp_path / "trials" / "000000.json").write_text(json.dumps({"row": row | {"seconds": 0.0}, "curve": None}))
    code, said = invoke("study", tmp_path, "--jobs", 1)
    assert code == 0, said
    found = read_study(tmp_path)
    assert found.table[column].to_pylist() == cells
    assert found.table["bytes"][0].as_py() == 1
    assert found.table["privacy_faithful"].to_pylist() == [None, 3]


def test_a_trial_names_the_sender_that_was_derived():
    row = {"derived_settings": "play.moves=3, model.options.target=rent, model.options.resample=true"}
    assert current_trial({"row": row}, {}, {})["row"] == {"derived_settings": "play.moves=3, model.sender=pass-on"}


def test_the_release_of_a_wrapped_generator_moves_to_its_player():
    release = {"looked": True, "released": [1.0]}
    player = {"mailbox": {}, "streams": {}, "moves": 1, "model": {"w": 1, "privacy": release | {"releaser": {}}}}
    assert current_state(player) == player | {"model": {"w": 1}, "release": release}
    with_dp_sgd = player | {"model": {"w": 1, "privacy": {"steps": 3}}}
    assert current_state(with_dp_sgd) == with_dp_sgd


@pytest.mark.slow
def test_trees_without_a_fit_get_one_like_the_stored_fit(tmp_path):
    with tarfile.open(RECORDED / "0.11.0" / "own.tar.xz") as archive:
        archive.extractall(tmp_path, filter="data")
    run = tmp_path / "designed"
    rows = 4000
    with_fit = ng.generate(run, rows=rows).batches
    shutil.rmtree(run / "models")
    assert CheckpointStore(run, "checkpoints").latest()[1]["play"]["players"][0]["model"]["chain"] is None
    for player, batch in ng.generate(run, rows=rows).batches.items():
        for name in batch.space.names:
            values = with_fit[player][name]
            # Both models have the same few hundred training rows, so their means differ by less than those of 100 rows.
            assert batch[name].mean() == pytest.approx(values.mean(), abs=2 * values.std() / np.sqrt(100))
