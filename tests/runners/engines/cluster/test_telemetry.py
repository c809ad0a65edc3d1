"""A Ray that the package starts contacts no other host.

Nothing can leave the machine here: a stand-in records and refuses each HTTP request, and all processes run in a network
namespace that has only loopback.
"""

import os
import shutil
import subprocess
import sys
import tempfile

import pytest

pytestmark = pytest.mark.slow

ISOLATED = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
ISOLATED += ["sh", "-c", 'ip link set lo up && "$@"', "isolated"]

STAND_IN = """
import os, requests

def refuse(self, method, url, **options):
    with open(os.environ["REQUEST_LOG"], "a") as log:
        print(method.upper(), url, file=log)
    raise requests.ConnectionError(url)

requests.Session.request = refuse
"""

# A reporter that was started might not have sent anything yet, so the programs also look for its process.
REPORTERS = """
import psutil  # Ray's own copy
print(sum("--modules-to-load=UsageStatsHead" in (p.info["cmdline"] or ()) for p in psutil.process_iter(["cmdline"])))
"""

HEAD = """
import contextlib, ray
from nashgossip.runners.engines.cluster.session import start_head
stack = contextlib.ExitStack()
start_head(stack, 1, dict(address="local"), joinable={})
assert ray.get(ray.remote(lambda: 1).remote()) == 1
"""

RAY_START = """
import contextlib, os, time
from ray.scripts.scripts import start
from nashgossip.runners.engines.cluster.ray_internals import provide_token, without_telemetry
provide_token()
with {}():
    start(["--head", "--num-cpus=0", "--include-dashboard=false", "--disable-usage-stats"], standalone_mode=False)
"""

AWAIT_REPORT = """
end = time.monotonic() + 120
while "POST" not in open(os.environ["REQUEST_LOG"]).read() and time.monotonic() < end:
    time.sleep(0.1)
"""


def observe(program, folder):
    """Runs a program with an empty home folder, and returns its HTTP requests and the number of usage reporters."""
    if not shutil.which("unshare") or subprocess.run([*ISOLATED, "true"], capture_output=True).returncode:
        pytest.skip("needs a network namespace (root, iproute2, util-linux)")
    (folder / "sitecustomize.py").write_text(STAND_IN)
    (home := folder / "home").mkdir()
    (log := folder / "requests").touch()
    with tempfile.TemporaryDirectory(dir="/tmp", ignore_cleanup_errors=True) as sockets:
        variables = {name: value for name, value in os.environ.items() if not name.startswith("RAY_")}
        variables |= {"HOME": str(home), "PYTHONPATH": str(folder), "REQUEST_LOG": str(log), "RAY_TMPDIR": sockets}
        variables["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"  # The namespace has no other address.
        command = [*ISOLATED, sys.executable, "-c", program + REPORTERS]
        done = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stderr
    return log.read_text().splitlines(), int(done.stdout.split()[-1])


@pytest.mark.parametrize("joinable", [False, True])
def test_head_node_sends_no_request_and_leaves_the_home_folder_empty(joinable, tmp_path):
    assert observe(HEAD.format(joinable), tmp_path) == ([], 0)
    assert not any((tmp_path / "home").iterdir())


@pytest.mark.exhaustive
def test_ray_start_sends_no_request_without_telemetry(tmp_path):
    assert observe(RAY_START.format("without_telemetry"), tmp_path) == ([], 0)


@pytest.mark.exhaustive
def test_stand_in_records_the_requests_of_an_unmodified_ray(tmp_path):
    requests, reporters = observe(RAY_START.format("contextlib.nullcontext") + AWAIT_REPORT, tmp_path)
    assert reporters == 1
    assert [request.split()[0] for request in requests] == ["GET", "GET", "GET", "POST"]
