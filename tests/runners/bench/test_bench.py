"""The benchmark command, on a small task that is added to the suite."""

import csv
import json
import os
import sys
from pathlib import Path

import numpy as np
import pytest
from typer.testing import CliRunner

from nashgossip.agents import NaiveBayesModel, Source
from nashgossip.agents.metrics.context import MetricContext
from nashgossip.games import load_dataset
from nashgossip.runners import read_study
from nashgossip.runners.bench.directory import STUDIES, open_directory
from nashgossip.runners.bench.method_file import entered
from nashgossip.runners.bench.outputs import cells
from nashgossip.runners.bench.quality import log_likelihood
from nashgossip.runners.bench.results import read_results
from nashgossip.runners.bench.suite import Task, load_suite
from nashgossip.runners.bench.task import load_task
from nashgossip.runners.cli.main import app

ROOT = Path(__file__).parents[3]
SUITE = load_suite()
SMALL = Task(
    description="Three players estimate the density of breast cancer data.",
    quality="log-likelihood",
    seeds=2,
    settings={"baseline": {"play.exchange": "parameters", "play.moves": 1}},
    not_applicable={"forward-only": "it is left out here"},
    experiment={
        "topology": {"generator": "ring", "arguments": {"n": 3}},
        "data": {"source": "breast-cancer", "split": {"options": {"rows": 30}}, "holdout": 0.0, "train_rows": 10},
        "model": {"kind": "naive-bayes"},
        "play": {"moves": 2, "samples": 30},
    },
)
MODEL = """
import numpy as np

class Repeats:
    def __init__(self, space):
        self.space, self.rows = space, None
    def learn(self, sources, rng):
        self.rows = next(source.batch for source in sources if source.own)
    def generate(self, n, rng):
        return self.rows.select(np.arange(n) % len(self.rows))
    def state(self):
        return {}
    def load(self, state):
        pass
"""


def bench(*arguments, task="small"):
    return CliRunner().invoke(app, ["bench", "--task", task, "--jobs", "1", *map(str, arguments)])


def text_of(result):
    return " ".join(result.output.split())


def rows_in(folder):
    return {row.method: row for row in read_results(folder).rows}


@pytest.fixture(scope="module", autouse=True)
def small_suite():
    with pytest.MonkeyPatch.context() as patched:
        patched.setitem(SUITE.tasks, "small", SMALL)
        patched.setattr("nashgossip.topology._support.names._TRUSTED", [])
        yield


@pytest.fixture(scope="module")
def played(small_suite, tmp_path_factory):
    folder = tmp_path_factory.mktemp("bench") / "out"
    result = bench("--out", folder)
    assert result.exit_code == 0, result.output
    return folder, text_of(result)


@pytest.fixture
def method(tmp_path, monkeypatch):
    """Writes a method file, and forgets its module afterwards."""
    monkeypatch.setattr("nashgossip.topology._support.names._TRUSTED", [])
    names = []

    def write(text, name="entry"):
        names.append(name)
        (tmp_path / f"{name}.py").write_text(text)
        return tmp_path / f"{name}.py"

    yield write
    for name in names:
        if str(tmp_path) in str(getattr(sys.modules.get(name), "__file__", "")):
            del sys.modules[name]


def test_table_page_and_json_have_the_same_results(played):
    folder, printed = played
    rows, page = rows_in(folder), (folder / "report.html").read_text("utf-8")
    assert list(rows) == list(SUITE.methods)
    table = {row["method"]: row for row in csv.DictReader((folder / "table.csv").open(encoding="utf-8-sig"))}
    for name in ("alone", "game", "baseline", "pooled"):
        assert float(table[name]["quality"]) == rows[name].quality
        assert " ".join(cells(rows[name])) in printed
        assert f"<td>{cells(rows[name])[1]}</td>" in page
    reason = "Not applicable: forward-only (it is left out here)."
    assert reason in printed
    assert reason in page


def test_columns_follow_from_the_trials(played):
    rows, trials = rows_in(played[0]), read_study(played[0] / "studies" / "small").frame()
    players = [f"quality_of_{k}" for k in range(3)]
    alone, game = (trials[trials.method == name][players].to_numpy() for name in ("alone", "game"))
    row = rows["game"]
    assert row.quality == pytest.approx(game.mean())
    assert row.quality_error == pytest.approx(abs(np.diff(game.mean(axis=1))[0]) / 2)
    assert row.worst_gain == pytest.approx((game - alone).min(axis=1).mean())
    assert (rows["alone"].worst_gain, rows["alone"].bytes, rows["alone"].membership_auc) == (0, 0, None)
    assert (rows["pooled"].bytes, rows["pooled"].simulated_time) == (None, None)
    assert rows["baseline"].membership_auc is not None


def test_time_of_averaging_is_simulated_on_the_network_of_the_task(played):
    trial = read_study(played[0] / "studies" / "small").frame().query("method == 'baseline'").iloc[0]
    network, moves = load_task(SUITE, "small").experiment({}).network, trial["moves"] / trial["players"]
    transfer = network.latency.mean + trial["bytes"] / trial["messages"] / network.bandwidth
    assert trial["simulated_time"] == pytest.approx(
        moves + (moves + 1) * transfer
    )  # It also sends before the first move.


@pytest.mark.slow
def test_entry_equal_to_a_built_in_method_gets_its_results(played, method, tmp_path):
    file = method("def keep(context):\n    return context.own, context.alpha\nMETHOD = {'alpha.rule': keep}")
    arguments = ("--method", file, "--against", played[0] / "results.json", "--out", tmp_path / "out")
    before = os.environ.get("PYTHONPATH"), list(sys.path)
    result = bench(*arguments, "--json")
    assert result.exit_code == 0, result.output
    assert (os.environ.get("PYTHONPATH"), sys.path) == before
    assert json.loads(result.stdout)["notes"] == []
    rows = rows_in(tmp_path / "out")
    assert list(rows) == [*SUITE.methods, "entry"]
    assert cells(rows["entry"])[1:] == cells(rows["game"])[1:]
    file.write_text(file.read_text() + "\n# edited\n")
    edited = bench(*arguments)
    assert edited.exit_code == 2
    assert "the method's code has changed; choose another --out" in text_of(edited)


def test_trials_are_not_reused_after_a_module_beside_the_method_is_edited(method, tmp_path):
    helper, file = method("ROWS = 5", "sizes"), method("from sizes import ROWS\nMETHOD = {'play.samples': ROWS}")
    checksums = []
    for rows in (5, 5, 66):
        helper.write_text(f"ROWS = {rows}")
        for name in ("sizes", "entry"):
            sys.modules.pop(name, None)
        with entered(file) as entry:
            checksums.append(entry.checksum)
    assert checksums[0] == checksums[1] != checksums[2]


def test_the_table_is_not_reused_after_a_module_that_a_function_imports_is_edited(method, tmp_path, caplog):
    method("OWN = 1", "lazy_weights")
    file = method("def rule(_):\n  from lazy_weights import OWN\n  return OWN, {}\nMETHOD = {'alpha.rule': rule}")

    def earlier_results():
        with entered(file) as entry:
            return open_directory(tmp_path / "out", entry)

    earlier_results()
    (tmp_path / "out" / "results.json").write_text(read_results(None).model_dump_json())
    assert earlier_results() is not None
    sys.modules["lazy_weights"].OWN = 2
    assert earlier_results() is None
    assert "entry uses may have changed, so the table holds only the tasks of this command" in caplog.text


def test_density_over_fewer_variables_is_not_scored():
    rows = load_dataset("digits", binarize=0.5).batch
    model = NaiveBayesModel(rows.space)
    model.learn([Source(rows, 1.0, True)], np.random.default_rng(0))
    context = MetricContext(0, 1, model, [rows], [rows])
    assert log_likelihood(context, rows.space.names) < 0
    assert log_likelihood(context, [*rows.space.names, "more"]) is None


@pytest.mark.slow
def test_model_that_repeats_its_rows_is_exposed_and_other_reference_data_is_noticed(played, method, tmp_path):
    scores = "    def log_density(self, batch):\n        return 1.0 * batch['diagnosis']\n"
    file = method(MODEL + scores + "METHOD = {'model.kind': Repeats, 'model.release': 'public'}")
    content = json.loads((played[0] / "results.json").read_text())
    content["rows"][0]["quality"] += 0.01
    (tmp_path / "other.json").write_text(json.dumps(content))
    result = bench("--method", file, "--against", tmp_path / "other.json", "--out", tmp_path / "out")
    assert rows_in(tmp_path / "out")["entry"].membership_auc > 0.9
    assert "so the data or the numerical libraries differ" in text_of(result)


@pytest.mark.slow_after(1)
@pytest.mark.parametrize(
    ("text", "status", "reason"),
    [
        (MODEL + "METHOD = {'model.kind': Repeats}", 0, "Not applicable: entry (the model has no finite log_dens"),
        ("def rule(context):\n    return 1 / 0\nMETHOD = {'alpha.rule': rule}", 1, "Failed: entry (PluginError: the"),
    ],
    ids=["no density", "exception"],
)
def test_entry_without_a_result_shows_why(method, tmp_path, text, status, reason):
    result = bench("--method", method(text), "--out", tmp_path / "out")
    assert result.exit_code == status
    assert reason in text_of(result)
    assert "small: the results that are compared do not have this task" in text_of(result)


@pytest.mark.parametrize(
    ("name", "text", "message"),
    [
        ("entry", "x = 1", "defines no dictionary METHOD"),
        ("entry", "import no_such_module", "raised ModuleNotFoundError"),
        ("entry", "raise SystemExit", "raised SystemExit"),
        ("entry", "METHOD = {'verifier': {'kind': 'judge', 'keep': 0.5}}", "including the held-out rows"),
        ("entry", "METHOD = {'verifier.players': {'0': {'kind': 'judge'}}}", "including the held-out rows"),
        ("entry", "METHOD = {'model.kind': {'options': {}}}", "has an invalid model"),
        ("entry", "METHOD = {'model.kind': 'trees', 'model.options': None}", "has an invalid model"),
        ("entry", "METHOD = {'data.train_rows': 500}", "a method must not change the task"),
        ("entry", "METHOD = {'alpha.rul': 'learned'}", "did you mean 'alpha.rule'"),
        ("entry", "METHOD = {'alpha.rule': lambda context: 1}", "defined at the top level of a module"),
        ("entry", "METHOD = {'play.samples': -1}", "play.samples"),
        ("random", "METHOD = {'play.samples': 5}", "belongs to another module"),
        ("my method", "METHOD = {'play.samples': 5}", "rename it"),
        ("alone", "METHOD = {'play.samples': 5}", "is the name of a built-in method"),
    ],
)
def test_invalid_method_is_refused(method, tmp_path, name, text, message):
    result = bench("--method", method(text, name), "--out", tmp_path / "out")
    assert result.exit_code == 2
    assert message in text_of(result)


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ('{"suite": 2, "rows": []}', "version 2, which cannot be compared with those of version 3"),
        ("[]", "is not the results.json of a benchmark"),
        ('{"suite": 3, "rows": [{"task": "a", "method": "b", "quality": NaN}]}', "should be a finite number"),
        ("{", "cannot be read"),
    ],
)
def test_results_of_another_version_or_format_are_refused(method, tmp_path, content, message):
    (tmp_path / "old.json").write_text(content)
    result = bench("--method", method("METHOD = {'play.samples': 5}"), "--against", tmp_path / "old.json")
    assert result.exit_code == 2
    assert message in text_of(result)


@pytest.mark.slow
def test_wrong_arguments_are_refused(played, method, tmp_path):
    (tmp_path / "studies").mkdir()
    for result, message in [
        (bench(task="district"), "districts"),
        (bench("--out", tmp_path), "holds no benchmark"),
        (bench("--method", method("METHOD = {'play.samples': 5}"), "--out", played[0]), "of another method"),
        (bench("--method", tmp_path / "none.py"), "there is no Python file"),
        (bench("--against", tmp_path), "add --method FILE"),
    ]:
        assert result.exit_code == 2
        assert message in text_of(result)


def test_task_without_its_data_is_skipped_by_name_and_earlier_results_are_kept(played, tmp_path, monkeypatch):
    experiment = SMALL.experiment | {"data": {"source": "adult", "options": {"root": str(tmp_path)}}}
    monkeypatch.setitem(SUITE.tasks, "absent", SMALL.model_copy(update={"experiment": experiment}))
    before = rows_in(played[0])
    result = bench("--out", played[0], task="absent")
    assert result.exit_code == 0
    assert "The task absent was skipped: the files of 'adult' are not in" in text_of(result)
    assert rows_in(played[0]) == before


def folder_with_marker(folder, changes):
    open_directory(folder, None)
    (folder / STUDIES / "small").mkdir()
    marker = folder / STUDIES / "benchmark.json"
    marker.write_text(json.dumps(json.loads(marker.read_text()) | changes))
    return folder


def test_directory_of_another_suite_is_refused_and_unchanged(tmp_path):
    folder_with_marker(tmp_path, {"suite version": 2})
    before = {path: path.is_file() and path.read_bytes() for path in tmp_path.rglob("*")}
    result = bench("--out", tmp_path)
    assert result.exit_code == 2
    assert "of another suite version" in text_of(result)
    assert {path: path.is_file() and path.read_bytes() for path in tmp_path.rglob("*")} == before


def test_directory_of_another_package_version_resumes_with_a_warning(tmp_path, caplog):
    open_directory(folder_with_marker(tmp_path / "same", {}), None)
    assert not caplog.text
    open_directory(folder_with_marker(tmp_path / "other", {"nashgossip version": "0.0.1"}), None)
    assert "begun with nashgossip '0.0.1', whose finished trials are kept" in caplog.text


@pytest.mark.slow
def test_example_of_the_manual_is_played_by_ray_workers_from_another_folder(method, tmp_path):
    code = (ROOT / "examples" / "extensions" / "similar.py").read_text("utf-8")
    result = bench("--method", method(code, "similar"), "--out", tmp_path / "out", "--jobs", 2)
    assert result.exit_code == 0, result.output
    rows = rows_in(tmp_path / "out")
    assert rows["similar"].quality > rows["alone"].quality
