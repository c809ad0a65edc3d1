"""What happens if a version of Ray lacks or changes a private name. No test here starts Ray."""

import contextlib
import os
import pkgutil
import signal
import sys
from functools import partial
from types import SimpleNamespace

import pytest
import ray
from ray._private import node, ray_constants, serialization, utils, worker
from ray.util import serialization_addons

from nashgossip.runners import Deployment
from nashgossip.runners.engines.cluster import launcher, ray_internals, session
from nashgossip.runners.engines.cluster.errors import LoopbackError
from nashgossip.runners.engines.cluster.ray_internals import UnsupportedRayError

API_SERVER = "_private.node.Node.start_api_server"
MONITOR = "_private.node.Node.start_monitor"
LOG_MONITOR = "_private.node.Node.start_log_monitor"
START_PROCESS = "_private.services.start_ray_process"
DASHBOARD_CHECK = "_private.utils.get_dashboard_dependency_error"
SPEED_PATCHES = {MONITOR, LOG_MONITOR, START_PROCESS, DASHBOARD_CHECK}


def remove(monkeypatch, name):
    monkeypatch.delattr(f"ray.{name}")


def remove_module(monkeypatch, name):
    monkeypatch.setitem(sys.modules, f"ray.{name}", None)


def change_arguments(monkeypatch, name):
    monkeypatch.setattr(f"ray.{name}", lambda other, arguments: None)


def move_folder(monkeypatch, name):
    monkeypatch.setattr(f"ray.{name}", os.devnull)


def is_patched(name):
    try:
        return pkgutil.resolve_name(f"ray.{name}").__code__.co_filename == ray_internals.__file__
    except AttributeError:
        return False


@pytest.fixture(autouse=True)
def starts(monkeypatch, tmp_path):
    """Replaces `ray.init`, so that a broken guard starts nothing. Lists the patches in force at each call."""
    calls = []

    def init(**_):
        calls.append(set(filter(is_patched, {API_SERVER, *SPEED_PATCHES})))
        return SimpleNamespace(address_info={"session_dir": tmp_path})

    monkeypatch.setattr(ray, "init", init)
    monkeypatch.setattr(session, "start_reaper", lambda *_, **__: {})
    monkeypatch.delattr("ray._raylet.AuthenticationTokenLoader", raising=False)  # No token reaches later tests.
    return calls


def start_head(joinable=False):
    with contextlib.ExitStack() as stack:
        session.start_head(stack, 1, {}, joinable=joinable)


def test_all_patches_apply_to_the_installed_ray_and_are_undone(starts):
    start_head()
    start_head(joinable=True)
    assert starts == [{API_SERVER, *SPEED_PATCHES}, {API_SERVER}]
    assert not any(map(is_patched, starts[0]))


@pytest.mark.parametrize(
    ("change", "name", "skipped"),
    [
        (remove, MONITOR, {MONITOR}),
        (remove, LOG_MONITOR, {LOG_MONITOR}),
        (remove, DASHBOARD_CHECK, {DASHBOARD_CHECK}),
        (change_arguments, DASHBOARD_CHECK, {DASHBOARD_CHECK}),
        (remove, START_PROCESS, {START_PROCESS, DASHBOARD_CHECK}),
        (change_arguments, START_PROCESS, {START_PROCESS, DASHBOARD_CHECK}),
        (remove, "_private.services.RAY_PATH", {START_PROCESS, DASHBOARD_CHECK}),
        (move_folder, "_private.services.RAY_PATH", {START_PROCESS, DASHBOARD_CHECK}),
    ],
)
def test_a_speed_patch_that_does_not_apply_is_skipped(change, name, skipped, starts, monkeypatch):
    change(monkeypatch, name)
    start_head()
    assert starts == [{API_SERVER, *SPEED_PATCHES} - skipped]


def test_omitted_monitors_accept_new_arguments():
    with ray_internals.without_monitors():
        assert node.Node.start_monitor(None, new=1) is node.Node.start_log_monitor(None, 1) is None


@pytest.mark.parametrize(
    ("change", "name"),
    [
        (remove_module, "_private.serialization"),
        (remove_module, "_private.utils"),
        (remove_module, "_common.usage.usage_lib"),
        (remove, "_private.serialization.serialization_addons"),
        (remove, "_private.serialization.SerializationContext"),
        (remove, "_private.serialization.SerializationContext.serialize"),
        (remove, "util.serialization_addons.apply"),
        (change_arguments, "util.serialization_addons.apply"),
        (remove, DASHBOARD_CHECK),
        (change_arguments, DASHBOARD_CHECK),
    ],
)
def test_the_launcher_runs_its_script_without_a_private_name(change, name, monkeypatch, tmp_path, capsys):
    # The launcher changes these for good, so `monkeypatch` must restore them.
    monkeypatch.setattr(sys, "argv", [])
    monkeypatch.setattr(sys, "path", list(sys.path))
    monkeypatch.setattr(serialization_addons, "apply", serialization_addons.apply)
    monkeypatch.setattr(serialization.SerializationContext, "serialize", serialization.SerializationContext.serialize)

    script = tmp_path / ray_internals.METRICS_AGENT
    script.parent.mkdir()
    script.write_text("import sys; print(*sys.argv[1:])")
    utils.get_dashboard_dependency_error()  # Its imports need Ray unchanged.
    change(monkeypatch, name)
    launcher.launch(str(script), "--head")
    assert capsys.readouterr().out == "--head\n"
    if "serialization" in name:
        assert not is_patched("util.serialization_addons.apply")


TELEMETRY = [
    (remove, API_SERVER),
    (change_arguments, API_SERVER),
    (remove, "_private.node.Node"),
    (remove_module, "_private.node"),
]
LOOPBACK = [
    (remove, "_private.ray_constants.ENABLE_RAY_CLUSTER"),
    (remove, "_private.ray_constants.ENABLE_RAY_CLUSTERS_ENV_VAR"),
    (remove, "_private.services.get_node_ip_address"),
    (remove_module, "_private.ray_constants"),
    (remove_module, "_private.services"),
]


@pytest.mark.parametrize(("change", "name"), LOOPBACK + TELEMETRY)
def test_a_local_ray_does_not_start_without_a_guard(change, name, starts, monkeypatch):
    switch = ray_constants.ENABLE_RAY_CLUSTER
    monkeypatch.setattr(ray, "is_initialized", lambda: False)
    change(monkeypatch, name)
    with (
        pytest.raises(LoopbackError, match=r"Ray \S+ has no .*; install the version of constraints.txt, or start it"),
        session.ray_session(Deployment(address="local")),
    ):
        pass
    assert starts == []
    assert getattr(ray_constants, "ENABLE_RAY_CLUSTER", switch) == switch


@pytest.mark.parametrize(("change", "name"), TELEMETRY)
def test_a_joinable_head_does_not_start_with_telemetry(change, name, starts, monkeypatch):
    change(monkeypatch, name)
    with pytest.raises(UnsupportedRayError, match="which is needed to turn off its telemetry") as caught:
        start_head(joinable=True)
    assert starts == []
    assert session.why_not("local", caught.value) == str(caught.value)


def test_the_telemetry_guard_can_be_nested_and_reads_a_positional_argument(monkeypatch):
    started = []
    monkeypatch.setattr(
        node.Node, "start_api_server", lambda self, include_dashboard: started.append(include_dashboard)
    )
    with ray_internals.without_telemetry(), ray_internals.without_telemetry():
        for include_dashboard in (False, None, True):
            node.Node.start_api_server(None, include_dashboard)
    assert started == [None, True]


def test_the_signal_handler_is_restored_if_ray_replaces_it(monkeypatch, request):
    remove(monkeypatch, "_private.utils.set_sigterm_handler")
    before = signal.signal(signal.SIGTERM, print)
    request.addfinalizer(lambda: signal.signal(signal.SIGTERM, before or signal.SIG_DFL))
    with session.own_handlers():
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
    assert signal.getsignal(signal.SIGTERM) is print


def test_names_that_only_improve_messages_may_be_missing(monkeypatch):
    remove(monkeypatch, "_private.worker.print_to_stdstream")
    with ray_internals.warnings_of_ray(print):
        assert not hasattr(worker, "print_to_stdstream")

    monkeypatch.delattr(worker.global_worker, "core_worker", raising=False)
    reference = ray.ObjectRef.nil()
    assert ray_internals.reference_as_bytes(reference) is reference


@pytest.mark.parametrize("methods", [{"has_token": lambda **_: False}, {"has_token": bool, "reset_cache": print}])
def test_the_token_is_left_to_ray_if_its_loader_has_changed(methods, monkeypatch):
    loader = SimpleNamespace(instance=lambda: SimpleNamespace(**methods))
    monkeypatch.setattr("ray._raylet.AuthenticationTokenLoader", loader, raising=False)
    monkeypatch.delenv("RAY_AUTH_TOKEN", raising=False)
    ray_internals.provide_token()
    assert "RAY_AUTH_TOKEN" not in os.environ


def test_the_token_check_is_left_to_ray_if_a_name_is_missing(monkeypatch):
    remove(monkeypatch, "_raylet.GcsClient")
    ray_internals.check_token("unused")
    monkeypatch.setattr("ray._raylet.GcsClient", lambda address: pytest.fail("it connected"), raising=False)
    remove_module(monkeypatch, "_private.authentication.authentication_token_setup")
    ray_internals.check_token("unused")


QUERIES = {
    "_private.utils.estimate_available_memory": ray_internals.available_memory,
    "_private.ray_constants.DEFAULT_OBJECT_STORE_MAX_MEMORY_BYTES": ray_internals.largest_object_store,
    "_private.worker.WORKER_MODE": ray_internals.is_worker,
    "_private.worker.global_worker": ray_internals.is_worker,
    "_private.state.available_resources_per_node": ray_internals.free_resources,
    "core.generated.autoscaler_pb2.GetClusterStatusReply": partial(ray_internals.autoscaler_status, 1),
    "_private.ray_constants.DEBUG_AUTOSCALING_STATUS": partial(ray_internals.autoscaler_report, 1),
    "experimental.internal_kv._internal_kv_put": ray_internals.KeyValueStore,
    "experimental.internal_kv._internal_kv_get": ray_internals.KeyValueStore,
    "experimental.internal_kv._internal_kv_del": ray_internals.KeyValueStore,
}
if sys.platform == "linux":
    QUERIES["_private.utils.get_shared_memory_bytes"] = ray_internals.largest_object_store
    QUERIES["_private.ray_constants.REQUIRE_SHM_SIZE_THRESHOLD"] = ray_internals.largest_object_store


@pytest.mark.parametrize("name", QUERIES)
def test_a_query_reports_the_name_that_it_lacks(name, monkeypatch):
    module, _, attribute = name.rpartition(".")
    remove(monkeypatch, name)
    with pytest.raises(UnsupportedRayError, match=f"has no {attribute} in ray.{module}; install the version of"):
        QUERIES[name]()


@pytest.mark.parametrize("query", [ray_internals.autoscaler_status, ray_internals.autoscaler_report])
def test_a_query_reports_a_missing_client_of_the_control_store(query, monkeypatch):
    monkeypatch.delattr(worker.global_worker, "gcs_client", raising=False)
    with pytest.raises(UnsupportedRayError, match="gcs_client; install the version of"):
        query(1)
