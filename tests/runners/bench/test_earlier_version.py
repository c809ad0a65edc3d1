"""A benchmark that an earlier version of the package began."""

import json

from nashgossip.runners.bench.directory import STUDIES, open_directory


def test_directory_of_an_earlier_version_resumes_with_a_warning(tmp_path, caplog):
    open_directory(tmp_path, 1, None)
    (tmp_path / STUDIES / "digits").mkdir()
    open_directory(tmp_path, 1, None)
    assert not caplog.text
    marker = tmp_path / STUDIES / "benchmark.json"
    marker.write_text(json.dumps(json.loads(marker.read_text()) | {"nashgossip version": "0.0.1"}))
    open_directory(tmp_path, 1, None)
    assert "begun with nashgossip '0.0.1', whose finished trials are kept" in caplog.text
