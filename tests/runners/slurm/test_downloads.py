"""`nashgossip slurm` downloads what the job needs."""

import pytest
from typer.testing import CliRunner

from nashgossip.games.data import load_mnist_format
from nashgossip.runners.cli.main import app

from ...games.data.conftest import serve as serve
from ...games.data.sets.test_datasets import places as places
from ...games.data.sets.test_datasets import publish as publish
from ...games.data.sets.test_datasets import tiny, write


def test_data_set_is_in_the_cache_when_the_script_is_written(places, publish, serve, monkeypatch):
    monkeypatch.chdir(places)
    publish("mnist", tiny())
    url = serve(write(places / "server", tiny()))
    data = f"{{source: mnist, options: {{base_url: '{url}'}}, split: {{kind: whole}}, holdout: 0.0}}"
    result = CliRunner().invoke(app, ["slurm", "run", "digits", f"--set=data={data}", "--set=model={kind: empirical}"])
    assert result.exit_code == 0, result.output
    assert load_mnist_format("mnist").batch == load_mnist_format("mnist", root=places / "server").batch


@pytest.mark.slow
def test_only_language_models_on_the_hub_are_requested(places, monkeypatch):
    pytest.importorskip("torch")
    hub, asked = pytest.importorskip("huggingface_hub"), []

    def unreachable(name, **_):
        asked.append(name)
        raise OSError("no network")

    monkeypatch.setattr(hub, "snapshot_download", unreachable)
    monkeypatch.chdir(places)
    (places / "local").mkdir()
    (places / "local/config.json").write_text("{}")
    players = "{code: {options: {model: local}}, licences: {options: {model: vendor/model}}}"  # The third has `tiny`.
    result = CliRunner().invoke(app, ["slurm", "run", "writers", f"--set=model.players={players}"])
    assert (result.exit_code, asked) == (0, ["vendor/model"])
    assert "the model 'vendor/model' cannot be downloaded (no network)" in " ".join(result.output.split())
