"""The launcher runs a script as Python would, and a deferred import gives the same module."""

import os
import subprocess
import sys

import pytest

from nashgossip.runners.engines.cluster import launcher, ray_internals


@pytest.mark.parametrize("used_in_block", [False, True])
def test_deferred_module_is_imported_at_its_first_use(used_in_block, monkeypatch):
    monkeypatch.delitem(sys.modules, "colorsys", raising=False)
    with launcher.deferred(["colorsys", "os"]):
        import colorsys

        assert sys.modules["os"] is os
        if used_in_block:
            assert callable(colorsys.rgb_to_hsv)
    assert ("colorsys" in sys.modules) == used_in_block
    assert colorsys.rgb_to_hsv is vars(sys.modules["colorsys"])["rgb_to_hsv"]


@pytest.mark.slow
@pytest.mark.parametrize("added", [[], ["--minimal"]])
def test_agent_is_minimal_only_if_a_library_of_the_dashboard_is_missing(added, tmp_path):
    script = tmp_path / ray_internals.METRICS_AGENT
    script.parent.mkdir()
    script.write_text("import sys; print(__name__, *sys.argv[1:])")
    if added:
        script.with_name("aiohttp_cors.py").write_text("raise ImportError")
    output = subprocess.check_output([sys.executable, launcher.__file__, script, "--head"], text=True, timeout=120)
    assert output.split() == ["__main__", "--head", *added]
