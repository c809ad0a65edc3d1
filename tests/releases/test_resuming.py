"""A resumed run of a release keeps its settings, history, models, rows and privacy noise, and ends equally well.

It need not agree with a fresh run. `tests/runners/runs/test_resume.py` tests exact resumption within one version.
"""

from functools import cache

import numpy as np
import pyarrow.parquet as pq
import pytest
import yaml

from nashgossip.agents import ExponentialFamilyModel, Player
from nashgossip.agents.streams import PlayerStreams
from nashgossip.runners import read_run
from nashgossip.runners.experiments.files.loading import load_experiment, load_stored
from nashgossip.runners.runs.axes import records_with_axes
from nashgossip.runners.storage.directory import FORMAT, format_of, write_note
from nashgossip.runners.storage.tree_files import read_tree, write_tree

from ..runners.cli.pictures import no_layout as no_layout
from ..runners.cli.pictures import no_pictures as no_pictures
from .promises import REPLAYS, history_of, margin, newest_checkpoint, replays, require_history, require_same_start
from .recorded import unpack_runs
from .test_stored import copy, digest, invoke
from .test_stored import resumable as resumable

MOVES = 20
"""The length of a resumed run. No stored run has more than 12 moves."""

LATE = 6
"""The number of last records over which the distance to the equilibrium is averaged."""


@pytest.fixture(scope="module")
def sample(tmp_path_factory):
    """The runs of one release. All releases have stored the same games."""
    return unpack_runs("0.11.0", tmp_path_factory.mktemp("sample"))


@cache
def undisturbed(run):
    return replays(load_stored(run), MOVES)


def final_loss(run):
    """Returns the final loss of a run or an outcome on the test rows."""
    return -np.mean([scores.log_density for scores in run.measurements[-1].scores])


def late_distance(errors):
    """Returns the logarithm of the late distance to the equilibrium."""
    return np.log(np.mean(errors[-LATE:]))


def arrays_in(tree):
    """Returns the contents of all arrays in a state, whatever its layout."""
    if isinstance(tree, dict):
        return arrays_in(list(tree.values()))
    if isinstance(tree, list | tuple):
        return set().union(*map(arrays_in, tree))
    return {tuple(tree.ravel().tolist())} if isinstance(tree, np.ndarray) else set()


def resume(run):
    """Resumes a run. Returns the command's messages, and the state of each player right after it was restored."""
    restored = {}
    load = Player.load

    def recording(player, state):
        load(player, state)
        restored.setdefault(player.name, player.state())

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Player, "load", recording)
        code, said = invoke("resume", run, "--moves", MOVES)
    assert code == 0, said
    return said, list(restored.values())


def require_promises(original, run, restored, sample):
    """Asserts that `run`, a resumed copy of `original`, has kept all that a release promises."""
    assert format_of(run) == FORMAT
    experiment = load_stored(run)
    require_same_start(original, experiment)
    before = load_experiment(original / "experiment.yaml", [f"play.moves={MOVES}"])
    assert experiment.model_dump() == before.model_dump(), "the settings changed"
    require_history(run, history_of(original))
    if checkpoint := newest_checkpoint(original):
        for saved, state in zip(checkpoint["play"]["players"], restored, strict=True):
            assert set() < arrays_in([saved["model"], saved["mailbox"]]) <= arrays_in(state), "a player lost its state"
    require_equally_good(read_run(run), undisturbed(sample / original.name))


def require_equally_good(run, outcomes):
    records = records_with_axes(run).to_pydict()
    for name in ("time", "simulated_time", "moves", "messages", "bytes"):
        first, *others = ([getattr(record, name) for record in one.trace] for one in outcomes)
        if all(other == first for other in others):  # Otherwise the schedule is random.
            assert records[name] == first, f"the schedule changed: {name}"
    if outcomes[0].mmd is None:
        losses = [late_distance([record.error_rms for record in one.trace]) for one in outcomes]
        found = late_distance(records["error_rms"])
    else:
        losses = [final_loss(one) for one in outcomes]
        found = final_loss(run)
    assert found <= np.mean(losses) + margin(losses, REPLAYS), "the result is worse"


@pytest.mark.slow
@pytest.mark.parametrize("name", ["killed-rounds", "killed-virtual", "killed-tables", "killed-hospitals"])
def test_a_killed_run_resumes(name, resumable, sample, tmp_path):
    run = copy(resumable / name, tmp_path)
    _, restored = resume(run)
    require_promises(resumable / name, run, restored, sample)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["rounds", "virtual", "fleet", "private"])
def test_a_finished_run_plays_on(name, resumable, sample, tmp_path):
    run = copy(resumable / name, tmp_path)
    assert "has ended" in invoke("resume", run)[1]
    assert digest(run) == digest(resumable / name)
    _, restored = resume(run)
    require_promises(resumable / name, run, restored, sample)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["private", "killed-tables", "killed-hospitals"])
def test_other_random_numbers_break_no_promise(name, sample, tmp_path, monkeypatch):
    usual = copy(sample / name, tmp_path / "usual")
    resume(usual)
    run = copy(sample / name, tmp_path)
    monkeypatch.setattr(PlayerStreams, "load", lambda streams, state: None)
    _, restored = resume(run)
    assert arrays_in(newest_checkpoint(run)["play"]) != arrays_in(newest_checkpoint(usual)["play"])
    require_promises(sample / name, run, restored, sample)


def edit_setting(run, section, key, value):
    file = run / "experiment.yaml"
    content = yaml.safe_load(file.read_text("utf-8"))
    content[section][key] = value
    file.write_text(yaml.safe_dump(content), "utf-8")


def other_rows(run, patch):
    edit_setting(run, "data", "rows", 201)
    write_note(run, "rows_hash", None)  # Otherwise the run is refused.


def other_noise(run, patch):
    file = run / "releases.safetensors"
    releases = read_tree(file)
    releases["players"]["0"]["release"] += 1e-3
    write_tree(file, releases)


def other_setting(run, patch):
    edit_setting(run, "play", "samples", 11)


def other_history(run, patch):
    file = run / "records" / "run.parquet"
    table = pq.read_table(file)
    gaps = table["nash_gap"].to_numpy() * (1 + 1e-9)
    pq.write_table(table.set_column(table.column_names.index("nash_gap"), "nash_gap", [gaps]), file)


def lost_models(run, patch):
    patch.setattr(ExponentialFamilyModel, "load", lambda model, state: None)


def ignored_messages(run, patch):
    learn = ExponentialFamilyModel.learn

    def learn_alone(model, sources, rng):
        learn(model, [source._replace(weight=1.0) for source in sources if source.own], rng)

    patch.setattr(ExponentialFamilyModel, "learn", learn_alone)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "fault", "message"),
    [
        ("virtual", other_rows, "the rows"),
        ("private", other_noise, "privacy noise"),
        ("virtual", other_setting, "the settings"),
        ("virtual", other_history, "the history"),
        ("virtual", lost_models, "lost its state"),
        ("private", ignored_messages, "is worse"),
    ],
)
def test_a_broken_resumption_is_detected(name, fault, message, sample, tmp_path, monkeypatch):
    run = copy(sample / name, tmp_path)
    with monkeypatch.context() as patch:
        fault(run, patch)
        _, restored = resume(run)
    with pytest.raises(AssertionError, match=message):
        require_promises(sample / name, run, restored, sample)
