"""The keys that the conditions of a section may read in the other sections."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Protocol


class ExperimentView(Protocol):
    """An experiment as the condition of a key sees it.

    `Experiment` imports the sections, so they depend on this protocol instead. The type checker compares both the
    conditions and `Experiment` with it. If a new condition reads another key, add that key here.
    """

    @property
    def alpha(self) -> _Alpha: ...

    @property
    def audit(self) -> _Audit: ...

    @property
    def changes(self) -> _Changes: ...

    @property
    def cluster(self) -> _Cluster: ...

    @property
    def commons(self) -> Sequence[str]: ...

    @property
    def data(self) -> _Data: ...

    @property
    def defence(self) -> object: ...

    @property
    def model(self) -> _Model: ...

    @property
    def play(self) -> _Play: ...

    @property
    def topology(self) -> _Topology: ...


class _Alpha(Protocol):
    @property
    def scheme(self) -> str | None: ...

    @property
    def self_weight(self) -> float | Mapping[str, float]: ...


class _Audit(Protocol):
    @property
    def batches(self) -> int: ...


class _Changes(Protocol):
    @property
    def kind(self) -> str: ...

    @property
    def recurring(self) -> bool: ...

    @property
    def files(self) -> Sequence[tuple[float, Path]]: ...

    @property
    def events_file(self) -> object: ...


class _Cluster(Protocol):
    @property
    def address(self) -> str | None: ...


class _Data(Protocol):
    @property
    def source(self) -> str: ...

    @property
    def options(self) -> Mapping[str, object]: ...

    @property
    def holdout(self) -> float | str: ...

    @property
    def train_rows(self) -> object: ...

    @property
    def test(self) -> Mapping[str, object] | None: ...

    @property
    def test_share(self) -> float: ...

    @property
    def distil(self) -> bool: ...

    @property
    def pool(self) -> bool: ...


class _Model(Protocol):
    @property
    def family(self) -> str | None: ...

    @property
    def personal(self) -> _Personal: ...

    @property
    def players(self) -> Mapping[str, Mapping[str, object]]: ...


class _Personal(Protocol):
    @property
    def kind(self) -> str | None: ...


class _Play(Protocol):
    @property
    def measure(self) -> int: ...

    @property
    def measurements(self) -> int: ...


class _Topology(Protocol):
    @property
    def generator(self) -> str | None: ...

    @property
    def file(self) -> Path | None: ...
