"""Code that chooses its device when it is imported is the same code on a machine without a GPU."""

import pytest

from nashgossip.topology._support.user_code.identity import identify

DEVICE = "cpu"


class Network:
    device = "cpu"

    def sample(self):
        return DEVICE, self.device, DEVICE


@pytest.mark.parametrize("as_object", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_a_gpu_in_a_variable_is_no_edit(monkeypatch, as_object):
    kind = pytest.importorskip("torch").device if as_object else str

    def digests(name):
        monkeypatch.setitem(globals(), "DEVICE", kind(name))
        monkeypatch.setattr(Network, "device", kind(name))
        identity = identify(Network)
        return identity.digest, identity.lasting

    assert digests("cuda") == digests("cuda:1") == digests("cpu")
    assert digests("meta") != digests("cpu")
