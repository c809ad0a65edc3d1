"""Names of released versions: where each is now, and how old arguments and members are taken.

A public name that is moved or renamed needs a line here. `tests/releases` says what is missing. What has no successor
of its shape lives on in `released.py` of its room, whose docstrings begin with what to use today.
"""

import importlib
import math
import sys
import warnings
from collections.abc import Callable, Mapping, Sequence
from functools import partial, wraps
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec
from inspect import signature
from operator import attrgetter
from types import ModuleType
from typing import Any, TypeVar

T = TypeVar("T", bound=Callable[..., Any])

_ROOT = __name__.rpartition(".topology.")[0]
_ROOMS = ("agents", "games", "runners", "topology")

_MOVED: dict[str, dict[str, str]] = {
    "agents": {
        "agents": "Seat=Blueprint seats=blueprints",
        "agents.actors": "Failure HostPlan Report",
        "agents.guard": "Guard Weighed=Weights",
        "agents.measures": "PlayerReport=PlayerView RegretEstimate Scores score=score_model",
        "agents.messages": "Letter=Received Mailbox",
        "agents.models": (
            "IdentifierError LanguageIdentifier LanguageShares Ledger=GradientAccountant PrivacyPlan allocate "
            "least_noise minibatches"
        ),
        "agents.player": "Neighbour",
        "agents.released": "HasPrivacy KeepsSpending LiftsPrivacy way_of",
        "agents.streams": "PURPOSES stream",
        "games.adversaries": "Occasion Speech Way=Attack",
    },
    "agents.actors": {"agents.measures": "PlayerReport=PlayerView"},
    "agents.models": {
        "agents.models.neural": (
            "ARCHITECTURES Architecture ArchitectureError CONDITIONAL_ARCHITECTURES ConditionalArchitecture "
            "Conditionals=DependencyNetwork Fast FastConditionals FlowModel HVAE Judge JudgeError LossError "
            "MemoryLimitError PaperConditionals PaperDigits PaperFashion Trainer TwoSample frechet_distance "
            "two_sample_test"
        ),
    },
    "games": {
        "agents.guard": "EnergyTest energy_test features",
        "games.adversaries": (
            "CONDUCTS=ATTACKS Conduct=Attack ConductError=AttackError DefenceError Flooder FreeRider Liar Mute "
            "Poisoner Screen Trust clipped"
        ),
        "games.data": (
            "Alphabet DatasetCorrupt DatasetError DatasetNotFound DatasetOptionError Lexicon Shard SplitError "
            "WordError WordList class_counts holdout load_breast_cancer load_built_polymnist load_digits "
            "load_medmnist load_mnist_format load_npz load_published_polymnist load_random_tables load_words "
            "read_word_list split_by_label split_dirichlet split_few split_iid split_quantity split_sizes split_whole"
        ),
        "games.families": (
            "Cells Exponential FAMILIES GaussianDiagonal GaussianFull MOST_CELLS Poisson Product TableSizeError "
            "completed synthetic_anchor synthetic_data synthetic_family"
        ),
        "games.fleet": (
            "ARRAY_GRAPHS FleetOracle=FleetClosedForm FleetSchedule Floor NoShortcutError array_graph predict_fleet "
            "synthetic_fleet"
        ),
        "games.player_spec": "DataSummary MAX_ROWS Tabulated class_histogram label_of without_rows",
        "games.privacy": "PrivacyError PrivacySpent noise_multiplier release_noise released_mean",
        "games.released": (
            "Schedule TableForecast Tracking conduct_for dual_residual equilibria forecast_tables predict_tracking "
            "total_variation_law tracking_error"
        ),
        "games.space": "Kind",
        "games.theory": (
            "Collapse Linearised Mode NoClosedFormError Oracle=ClosedForm Poisoned PrivacyCost "
            "TableConvergenceError TableEquilibrium TableGame TableOracle=TableClosedForm TableSource honest_players "
            "oracle_of=closed_form_of poisoned_equilibrium predict_collapse predict_poisoned predict_privacy "
            "predict_tables predicted_mixtures table_equilibrium total_variation"
        ),
    },
    "runners": {
        "games.phases": "Change Stages=Phases present_game",
        "runners": "Looks=Measurements RunDirectory=Run RunView=Run",
        "runners.audits": "Finding Strength audit_batches audit_lines",
        "runners.engines": (
            "Engine KeptBatch=PublishedBatch KeptBatches=PublishedBatches NoBatchesError PlayerArrays PlayerView "
            "Simulation read_kept=read_published"
        ),
        "runners.engines.cluster": (
            "LoopbackError PlayerLostError StallError StartError StartEstimate StoreError TooLargeError loopback"
        ),
        "runners.evaluation": "Look=Measurement Record Signature diagnose",
        "runners.experiments": (
            "Ask=SpecReader answer_here build_lean_game forget_specs lean_game spec_here spec_sources summaries "
            "summary_here"
        ),
        "runners.released": (
            "MachineWarning available_cpus available_memory estimate_start file_name random_table_game "
            "read_sheets require_room specs_here whole_cpus"
        ),
        "runners.reports": "WatchError draw_sheets render_report watch_app",
        "runners.runs": (
            "MissingExtraError MlflowObserver Observer Observers PlayerMetrics RecordWriter RunDirectoryError Sheet "
            "TensorBoardObserver WandbObserver open_observers"
        ),
        "runners.storage": "CheckpointError CheckpointStore Journal RecordsError StorageError read_journal",
        "runners.studies": (
            "FigureSection StudyError draw_curves draw_dots draw_figure draw_lines draw_scatter render_study"
        ),
    },
    "runners.experiments": {"runners.experiments": "Ask=SpecReader"},
    "topology": {"topology.released": "read_sequence"},
}
"""Old package → package or module where things are now → their names, as `old=new` where they are called otherwise."""

_GONE: dict[str, str] = {
    "runners.Recovered": "`runners.read_run(path).notes` says what of a damaged run could not be read",
}
"""Old name → what to use instead. Only what no page or example of its release ever showed."""

_MODULES: dict[str, str] = {
    "agents.actors.transport": "agents.actors.host",
    "agents.evaluation": "agents.measures",
    "agents.models.conditional_gaussian": "agents.models.tables",
    "agents.models.generator_with_classifier": "agents.models.estimators",
    "agents.models.neural.conditional_networks": "agents.models.neural.dependency_network",
    "agents.models.neural.features": "agents.models.neural.pretrained",
    "agents.models.neural.hvae_networks": "agents.models.neural.hvae",
    "agents.models.neural.stack": "agents.models.neural.tensors",
    "agents.reading": "agents.measures",
    "agents.speaker": "agents.messages",
    "games.collapse": "games.theory",
    "games.data.bundled": "games.data",
    "games.data.cells": "games.data.columns",
    "games.data.polymnist": "games.data.mnist",
    "games.fleet.arrays": "games.fleet.game",
    "games.fleet.graphs": "games.fleet.game",
    "games.listening": "games.game",
    "games.scripts": "games.data.words",
    "games.theory.curation": "games.theory.costs",
    "games.theory.noise_floor": "games.theory.prediction",
    "games.theory.real_share": "games.theory.collapse",
    "games.theory.regret_noise": "games.theory.prediction",
    "games.verifier": "games.adversaries",
    "runners.audits.attacks": "runners.audits.audit",
    "runners.audits.shadows": "runners.audits.audit",
    "runners.command": "runners.cli.main",
    "runners.diagnosis": "runners.evaluation",
    "runners.engines.cluster.errors": "runners.engines.cluster.deployment",
    "runners.engines.cluster.failures": "runners.engines.cluster.actors",
    "runners.engines.cluster.layout": "runners.engines.cluster.deployment",
    "runners.engines.cluster.supervisor": "runners.engines.cluster.play",
    "runners.engines.fleet_clocks": "runners.engines.fleet",
    "runners.engines.world": "runners.engines.network",
    "runners.evaluation.failures": "runners.evaluation.signatures",
    "runners.evaluation.forecast": "runners.evaluation.prediction",
    "runners.evaluation.resemblance": "runners.evaluation.examiner",
    "runners.evaluation.senders": "runners.evaluation.comparison",
    "runners.evaluation.variety": "runners.evaluation.examiner",
    "runners.experiments.built_in": "runners.experiments.files",
    "runners.experiments.old_keys": "runners.experiments.files",
    "runners.experiments.plain_yaml": "runners.experiments.files",
    "runners.experiments.players": "runners.experiments.game",
    "runners.experiments.sections": "runners.experiments.experiment",
    "runners.experiments.understood": "runners.experiments.data_view",
    "runners.figure_graph": "runners",
    "runners.figure_shares": "runners",
    "runners.figure_sheets": "runners.reports",
    "runners.pictures": "runners",
    "runners.reports.animation": "runners.reports.figures",
    "runners.reports.layout": "runners.reports.figures",
    "runners.reports.live": "runners.reports.run_page",
    "runners.runs.meanwhile": "runners.runs.progress",
    "runners.runs.story": "runners.runs.samples",
    "runners.runs.upgrade": "runners.runs.checkpointing",
    "runners.storage.formats": "runners.storage.directory",
    "runners.storage.lock": "runners.storage.directory",
    "runners.storage.mirror": "runners.storage.directory",
    "runners.studies.claims": "runners.studies.study",
    "runners.studies.compare": "runners.studies.run",
    "runners.studies.papers": "runners.studies.page",
    "topology.errors": "topology.graph",
    "topology.weights": "topology.graph",
}
"""Old module → where its names are now."""

_SPLIT: dict[str, tuple[str, ...]] = {
    "runners.evaluation.diagnosis": ("runners.evaluation.signatures",),
    "runners.experiments.data": ("runners.experiments.private_rows", "runners.experiments.data_view"),
}
"""A module that still exists → the modules to which some of its names have moved."""

_PLACES = {
    f"{package}.{old}": f"{place}.{new or old}"
    for package, places in _MOVED.items()
    for place, names in places.items()
    for old, _, new in (name.partition("=") for name in names.split())
}


def hand_on(package: str, now: Callable[[str], Any]) -> Callable[[str], Any]:
    """The `__getattr__` of a package: what it hands on today, and what it did in released versions.

    Arguments:
        package: its `__name__`.
        now: finds what it hands on today.
    """
    prefix = package.removeprefix(f"{_ROOT}.")

    def __getattr__(name: str) -> Any:
        old = f"{prefix}.{name}"
        if old in _GONE:
            raise ImportError(f"{_ROOT}.{old} is gone; {_GONE[old]}")
        if old not in _PLACES:
            return now(name)
        found, place = released(_PLACES[old]), _PLACES[old]
        warn_old(f"{_ROOT}.{old}", _advice(found) if ".released." in place else f"it is now {_ROOT}.{place}")
        return found

    return __getattr__


def forward_moved_names(module: str) -> None:
    """Keeps the names that have moved out of a module importable from it, with a warning.

    Arguments:
        module: the `__name__` of a module that is listed in `_SPLIT`.
    """
    places = _SPLIT[module.removeprefix(f"{_ROOT}.")]

    def __getattr__(name: str) -> Any:
        for place in () if name.startswith("_") else places:
            names = vars(importlib.import_module(f"{_ROOT}.{place}"))
            if name in names:
                warn_old(f"{module}.{name}", f"it is now {_ROOT}.{place}.{name}")
                return names[name]
        raise AttributeError(f"module {module!r} has no attribute {name!r}")

    vars(sys.modules[module])["__getattr__"] = __getattr__


def released(place: str) -> Any:
    """A function or class by its place in the package, as `games.released.equilibria`; imported now, and not before."""
    module, _, name = place.rpartition(".")
    return getattr(importlib.import_module(f"{_ROOT}.{module}"), name)


def _advice(thing: Any) -> str:
    """What to use today, by the first line of a docstring."""
    return str(thing.__doc__ or "see its documentation").partition("\n")[0]


def warn_old(what: str, advice: str) -> None:
    """Tells the program that uses something old, wherever it does, what to use today."""
    level, frame = 1, sys._getframe()
    while frame.f_back is not None and frame.f_globals.get("__name__", "").startswith((f"{_ROOT}.", "dataclasses")):
        level, frame = level + 1, frame.f_back
    warnings.warn(f"{what} is from an earlier version: {advice}", DeprecationWarning, stacklevel=level)


class _OldModules(MetaPathFinder, Loader):
    """Finds the modules of `_MODULES`, after all others."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """See `MetaPathFinder`."""
        return ModuleSpec(fullname, self) if fullname.removeprefix(f"{_ROOT}.") in _MODULES else None

    def exec_module(self, module: ModuleType) -> None:
        """Lets a module hand on what another one holds."""
        place = f"{_ROOT}.{_MODULES[module.__name__.removeprefix(f'{_ROOT}.')]}"
        warn_old(module.__name__, f"it is now {place}")
        vars(module)["__getattr__"] = lambda name: getattr(importlib.import_module(place), name)


sys.meta_path.append(_OldModules())


def takes_old(through: str = "", *names: str, **renamed: str) -> Callable[[T], T]:
    """Lets a function, or a class, take arguments that it had: `@takes_old(looks="measurements")`.

    Arguments:
        through: a function of `released.py` for a call with one of `names`, which are no longer arguments, or with more
            arguments by position than there are. It gets the function as it is today (of a class the bound `__init__`),
            and then what the call gave.
        names: see there.
        renamed: old name → new name.
    """

    def decorate(call: T) -> T:
        if isinstance(call, type):
            call.__init__ = takes_old(through, *names, **renamed)(call.__init__)  # type: ignore[misc]
            return call
        title = call.__qualname__.removesuffix(".__init__")
        most = (
            sum(p.kind <= p.POSITIONAL_OR_KEYWORD for p in signature(call).parameters.values()) if through else math.inf
        )

        @wraps(call)
        def taking(*arguments: Any, **options: Any) -> Any:
            for old in renamed.keys() & options.keys():
                new = renamed[old]
                # `dataclasses.replace` adds every field that it was not given, under today's name
                if new in options and sys._getframe(1).f_globals.get("__name__") != "dataclasses":
                    raise TypeError(f"{title}() got {old!r} and {new!r}, which are the same; leave out {old!r}")
                warn_old(f"{old!r} of {title}()", f"it is now {new!r}")
                options[new] = options.pop(old)
            if options.keys().isdisjoint(names) and len(arguments) <= most:
                return call(*arguments, **options)
            convert = released(through)
            old_ones = ", ".join(name for name in names if name in options) or "so many arguments"
            warn_old(f"{old_ones} of {title}()", _advice(convert))
            if call.__name__ != "__init__":
                return convert(call, *arguments, **options)
            return convert(call.__get__(arguments[0]), *arguments[1:], **options)

        taking.old_arguments = {*names, *renamed}  # type: ignore[attr-defined]  # for `tests/releases`
        taking.converts = bool(through)  # type: ignore[attr-defined]  # whether it can take other positions too
        return taking  # type: ignore[return-value]

    return decorate


class OldKeys(dict[str, Any]):
    """A dictionary that is asked by keys that it had, too: `OldKeys({"mean": m}, table="mean")`."""

    def __init__(self, values: Mapping[str, Any], **renamed: str) -> None:
        super().__init__(values)
        self._renamed = renamed

    def __missing__(self, key: str) -> Any:
        if key not in self._renamed:
            raise KeyError(key)
        warn_old(f"key {key!r}", f"it is now {self._renamed[key]!r}")
        return self[self._renamed[key]]

    def __reduce__(self) -> tuple[Any, ...]:
        return _with_old_keys, (dict(self), self._renamed)


def _with_old_keys(values: Mapping[str, Any], renamed: Mapping[str, str]) -> OldKeys:
    return OldKeys(values, **renamed)


def old_member(now: str, *, called: bool = False) -> Any:
    """A member of a class under the name that it had: `looks = old_member("measurements")`.

    Arguments:
        now: the member, also one of a member, as in `keeps.window`; or a function elsewhere that takes the object
            first, as `agents.measures.measure`.
        called: whether it is called for the member, which was no method.
    """
    return _OldMember(now, called=called)


class _OldMember:
    """See `old_member`. Not a property: what a dataclass or a protocol finds in a class stays the descriptor itself."""

    def __init__(self, now: str, *, called: bool) -> None:
        self._now, self._called, self._name = now, called, "a member"
        self.__doc__ = f"Old name of `{now}`."

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    def __get__(self, owner: Any, kind: type) -> Any:
        if owner is None:
            return self
        elsewhere = self._now.partition(".")[0] in _ROOMS
        if not {sys._getframe(1).f_globals.get("__name__")} & {"dataclasses", f"{_ROOT}.topology.old_fields"}:
            warn_old(f"{kind.__name__}.{self._name}", f"it is now {self._now}")  # not where every field is copied
        found = partial(released(self._now), owner) if elsewhere else attrgetter(self._now)(owner)
        return found() if self._called else found
