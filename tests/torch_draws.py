"""Lets all modules draw from torch's global generator, for comparisons with modules and releases that do so."""

from contextlib import nullcontext


def use_torchs_generator(monkeypatch):
    monkeypatch.setattr("nashgossip.agents.models.neural.modules.instance.Draws", lambda *_, **__: nullcontext())
