"""These tests need a CUDA device, and are skipped without one."""

import pytest


@pytest.fixture(autouse=True)
def in_a_folder_with_a_gpu(tmp_path, monkeypatch):
    if not pytest.importorskip("torch").cuda.is_available():
        pytest.skip("there is no GPU")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
