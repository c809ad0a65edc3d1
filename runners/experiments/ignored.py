"""The table of settings that are accepted, but have no effect in combination with others.

Such settings cause a warning. The module `needs` lists the combinations that raise an error.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, TypeAlias

from ...games import FleetGame, Game, Gossip
from ...games.game import sampling_warning
from ...games.peer_sampling import ByPosition, load_sampler
from ...topology.generators import is_deterministic
from ..engines.capabilities import runner_uses
from ..network.durations import Duration
from ..network.public_networks import GENERATED, PUBLIC_NETWORKS
from .capabilities import review_capabilities
from .experiment import Experiment
from .sections.changes.keys import RECURRING_KINDS, ChangesSection
from .sections.defence import OneDefenceSection
from .sections.network.coverage import review_times
from .sections.network.keys import SitesSection
from .sections.network.timeline import Timeline, read_timeline
from .sections.observe import MlflowSection, TensorBoardSection, WandbSection
from .sections.privacy.keys import OnePrivacySection
from .sections.section import Section, given

Review: TypeAlias = dict[str, str | None]
"""The result of checking which settings of an experiment have an effect.

It maps the dotted key of each checked non-default setting to a warning, or to None if the setting has an effect.
"""


def review_settings(experiment: Experiment) -> Review:
    """Finds the settings that have no effect, as far as this can be decided without building the game.

    >>> from nashgossip.runners import load_experiment
    >>> review_settings(load_experiment("ring", ["audit.stride=2"]))
    {'audit.stride': 'audit.stride has no effect: no batches are kept; set audit.batches=20, or leave it out'}
    """
    parts = review_capabilities(experiment)
    warnings = {key: warning for key, warning in parts.items() if warning}
    return parts | _review(experiment, _RULES) | warnings | _stand_in(experiment.network.sites)


def _stand_in(sites: SitesSection) -> Review:
    """Returns a warning if a generated network is played in place of a public network that was not found.

    The result maps the setting that names the public network to the warning, and is otherwise empty.
    """
    name = (sites.file or "").removeprefix(GENERATED)
    if sites.if_missing != "generate" or name == sites.file or name not in PUBLIC_NETWORKS:
        return {}
    public = PUBLIC_NETWORKS[name]
    return {
        f"network.sites.file={name}": f"the network {name} was not found, so the results are for a generated network "
        f"of {public.sites} sites; for the measured one, put {public.file} into $NASHGOSSIP_DATA/{public.folder}, or "
        f"set network.sites.file={name} and network.sites.if_missing=download"
    }


def review_for_game(experiment: Experiment, game: Game | FleetGame, timeline: Timeline | None = None) -> Review:
    """Finds the settings of an experiment that have no effect on the given game and timeline.

    If `timeline` is None, it is read from the experiment's files.
    """
    if not isinstance(game, Game):
        return {}
    # If the setting takes effect, its key is omitted instead of mapped to None. A study therefore warns even if only
    # some of its models ignore the setting.
    sampling = {"gossip.sampling": warning} if (warning := sampling_warning(game)) else {}
    return (
        _review(experiment, _GAME_RULES, game)
        | review_capabilities(experiment, game)
        | sampling
        | review_times(experiment, timeline or read_timeline(experiment))
    )


def warnings_of(*reviews: Review) -> dict[str, str]:
    """Merges several reviews of settings, and returns the warning of each key that has no effect.

    A review maps each key to a warning, or to None if the key has an effect. A key gets no warning if at least one
    review maps it to None.
    """
    effective = {key for review in reviews for key, warning in review.items() if warning is None}
    return {key: warning for review in reviews for key, warning in review.items() if warning and key not in effective}


@dataclass(frozen=True)
class _Rule:
    """A rule that warns about settings which have no effect under some condition.

    Arguments:
        keys: dotted keys within the section, separated by spaces.
        when: a function that returns true if the settings have no effect. It takes the section. A rule in `_GAME_RULES`
            also takes the game.
        reason: a format string that explains why the settings have no effect. `{s}` stands for the section, and `{at}`
            for the section's dotted key with a trailing dot.
        remedy: what makes the setting take effect, with the same placeholders.
        section: the type of the section. The rule applies to every section of this type, including per-player ones.
    """

    keys: str
    when: Callable[..., Any]
    reason: str
    remedy: str = ""
    section: type = Experiment

    def warning(self, key: str, section: Any, prefix: str) -> str:
        """Returns the warning that the setting `key` has no effect. `prefix` is the dotted key of its section."""
        remedy = f"{self.remedy}, or leave it out" if self.remedy else "leave it out"
        return f"{key} has no effect: " + f"{self.reason}; {remedy}".format(s=section, at=prefix)


def _review(experiment: Experiment, rules: Sequence[_Rule], *game: Game) -> Review:
    review: Review = {}
    sections = list(_sections(experiment, ""))
    changed = {prefix + key for prefix, section in sections for key in given(section)}
    for rule in rules:
        for prefix, section in sections:
            if rule.section not in type(section).__mro__:  # `isinstance` is slow for models of pydantic
                continue
            for key in (prefix + key for key in rule.keys.split()):
                if key in changed and not review.get(key):
                    review[key] = rule.warning(key, section, prefix) if rule.when(section, *game) else None
    return review


def _sections(section: Any, prefix: str) -> Iterator[tuple[str, Any]]:
    """Yields a section and, recursively, each section nested in it that differs from its default.

    Each item is a pair of the section's dotted key prefix and the section.
    """
    yield prefix, section
    for name, value in given(section).items():
        parts = {name: value}
        if name in ("players", "edges") and value:
            parts = {f"{name}.{k}": v for k, v in (value.items() if isinstance(value, dict) else enumerate(value))}
        for key, part in parts.items():
            if isinstance(part, Section | Duration | Gossip):
                yield from _sections(part, f"{prefix}{key}.")


# --- the table -------------------------------------------------------------------------------------------------------


def _keeps_order(e: Experiment) -> bool:
    return (
        e.network.latency.kind == "constant"
        and (e.network.bandwidth, e.network.sites.capacity) == (None, None)
        and not e.network.edges
    )


def _only_with_kind(section: type, keys: str, *kinds: str) -> _Rule:
    remedy = f"set {{at}}kind={' or '.join(kinds)}"
    return _Rule(keys, lambda s: s.kind not in kinds, "{at}kind is {s.kind!r}", remedy, section)


def _only_if_enabled(section: type[Section]) -> _Rule:
    keys = " ".join(key for key in section.model_fields if key != "enabled")
    return _Rule(keys, lambda s: not s.enabled, "the tracker is not enabled", "set {at}enabled=true", section)


def _replaced_by_option(key: str) -> _Rule:
    def when(e: Experiment) -> bool:
        return key in e.data.options and str(e.data.options[key]) != str(getattr(e.data, key))

    return _Rule(f"data.{key}", when, f"data.options.{key} replaces it", f"remove data.options.{key}")


def _replaced_for_all(name: str, keys: str) -> _Rule:
    return _Rule(
        " ".join(f"{name}.{key}" for key in keys.split()),
        lambda e, game: len(getattr(e, name).players) == len(game.players),
        f"{name}.players replaces it for every player",
        "set it there",
    )


_RULES = (
    # graph and data
    _Rule(
        "topology.seed",
        lambda e: is_deterministic(e.topology.generator or ""),
        "generator {s.topology.generator!r} always makes the same graph",
        "use a random generator such as small_world",
    ),
    _Rule(
        "data.player data.columns data.drop",
        lambda e: e.data.source == "synthetic",
        "data.source is 'synthetic'",
        "set data.source=table",
    ),
    *map(_replaced_by_option, ("file", "label", "player", "columns", "drop")),
    _Rule(
        "data.test_groups",
        lambda e: e.data.test is None and not e.data.test_share,
        "there are no test rows",
        "set data.test or data.test_share",
    ),
    _Rule(
        "data.judge",
        lambda e: not e.play.measure,
        "play.measure is 0, so no rows are generated for the classifier",
        "set play.measure=1000",
    ),
    # models
    _Rule(
        "model.dimension model.classes",
        lambda e: e.data.source != "synthetic",
        "data.source {s.data.source!r} determines the variables",
        "set data.source=synthetic",
    ),
    _Rule(
        "model.classes",
        lambda e: not str(e.model.family).startswith("class-conditional-") and ":" not in str(e.model.family),
        "family {s.model.family!r} has no class label",
        "use a class-conditional family",
    ),
    # gossip and network
    _Rule(
        "gossip.order",
        lambda e: e.gossip.fan_out is None and e.gossip.order == "round-robin",
        "all neighbours are chosen",
        "set gossip.fan_out",
    ),
    _Rule(
        "gossip.fresh",
        lambda e: e.gossip.style == "pull",
        "pulled batches are always fresh",
        "set gossip.style=push or push-pull",
    ),
    _only_with_kind(Duration, "sigma", "lognormal"),
    _only_with_kind(Duration, "shape", "pareto"),
    _only_with_kind(Duration, "file", "trace"),
    _Rule(
        "trace",
        lambda d: d.kind != "trace" and d.file is None,
        "{at}kind is {s.kind!r}",
        "set {at}kind=trace",
        Duration,
    ),
    # 0 is the default mean of a latency
    _Rule("mean", lambda d: d.kind == "trace" and d.mean, "a trace has its own mean", "scale the trace", Duration),
    _Rule("options", lambda d: not d.is_custom, "{at}kind is {s.kind!r}", "set {at}kind=my_module:Name", Duration),
    _Rule(
        "network.latency.mean",
        lambda e: e.network.latency.is_custom and e.network.latency.mean,
        "your function sets the latency",
        "pass it in network.latency.options",
    ),
    _Rule(
        "kind",
        lambda d: d.kind != "trace" and not d.is_custom and not d.mean,
        "{at}mean is 0",
        "set {at}mean",
        Duration,
    ),
    _Rule(
        "network.ordered",
        _keeps_order,
        "with a constant latency messages always arrive in order",
        "set network.latency.kind=exponential",
    ),
    _Rule(
        "assignment seed unit round_trip fill_zeros within per_km capacity if_missing columns",
        lambda s: s.file is None and not s.regions,
        "there are no sites",
        "set {at}file",
        SitesSection,
    ),
    _Rule("seed", lambda s: s.assignment != "sample", "no sites are drawn", "set {at}assignment=sample", SitesSection),
    _Rule("fill_zeros", lambda s: s.regions, "a zero in {at}regions is always a latency", section=SitesSection),
    _Rule(
        "if_missing",
        lambda s: (s.file or "").removeprefix(GENERATED) not in PUBLIC_NETWORKS,
        "{at}file names no public network",
        section=SitesSection,
    ),
    _Rule(
        "every",
        lambda s: s.kind in RECURRING_KINDS,
        "{at}kind is {s.kind}",
        "set {at}moves_per_graph",
        ChangesSection,
    ),
    _only_with_kind(ChangesSection, "moves_per_graph", *RECURRING_KINDS),
    _only_with_kind(ChangesSection, "degree", "random-regular", "random-out"),
    _only_with_kind(ChangesSection, "graphs", "cycle"),
    _only_with_kind(ChangesSection, "every", "rewiring", "contacts"),
    _only_with_kind(ChangesSection, "fraction", "rewiring"),
    _only_with_kind(ChangesSection, "failure_rate repair_rate", "failing-edges"),
    _only_with_kind(
        ChangesSection, "seed", "rewiring", "failing-edges", "random-regular", "random-out", "random-matching"
    ),
    _only_with_kind(ChangesSection, "files", "files"),
    _only_with_kind(ChangesSection, "events events_file events_columns rule", "membership"),
    _Rule("events_columns", lambda s: not s.events_file, "no file is read", "set {at}events_file", ChangesSection),
    _Rule("network.events_columns", lambda e: not e.network.events_file, "no file is read", "set network.events_file"),
    _Rule(
        "topology.columns", lambda e: not (e.topology.file or e.changes.files), "no file is read", "set topology.file"
    ),
    _Rule(
        "network.time_origin",
        lambda e: not (e.network.events_file or e.changes.events_file or e.changes.kind == "contacts"),
        "no file of events or contacts is played",
        "set network.events_file",
    ),
    # attacks, defences, privacy and audits
    _Rule(
        "conduct.seed",
        lambda e: not e.conduct.share,
        "no attackers are drawn at random",
        "set conduct.share and conduct.behaviour",
    ),
    _Rule("options", lambda s: s.kind is None, "{at}kind is not set", "set {at}kind", OneDefenceSection),
    _Rule(
        "screen trust clip rows",
        lambda s: s.kind is not None,
        "{at}kind replaces the built-in defence",
        "remove {at}kind",
        OneDefenceSection,
    ),
    _Rule(
        "rows",
        lambda s: s.screen is None and s.trust is None,
        "no rows are compared",
        "set {at}screen or {at}trust",
        OneDefenceSection,
    ),
    _Rule(
        "delta clip noise",
        lambda s: s.epsilon == float("inf"),
        "{at}epsilon is not finite, so there is no privacy",
        "set {at}epsilon",
        OnePrivacySection,
    ),
    _Rule(
        "privacy.noise_version",
        lambda e: e.privacy.epsilon == float("inf") and not e.privacy.players,
        "there is no privacy budget",
        "set privacy.epsilon",
    ),
    _Rule("audit.stride", lambda e: not e.audit.batches, "no batches are kept", "set audit.batches=20"),
    # engines
    _Rule(
        "play.baseline",
        lambda e: e.data.pool or e.data.distil,
        "with data.pool or data.distil no player has only its own rows to train on",
    ),
    _Rule(
        "play.baseline",
        lambda e: (
            not (e.data.holdout or e.data.test_share or e.data.train_rows or e.data.options.get("flamby_split"))
            and e.data.test is None
        ),
        "there are no held-out or test rows",
        "set data.holdout",
    ),
    _Rule(
        "play.workers",
        lambda e: runner_uses(e.play.runner, "cluster") and e.cluster.address not in (None, "local"),
        "the cluster at cluster.address has its own CPUs",
        "set cluster.address=local",
    ),
    _Rule(
        "cluster.restarts",
        lambda e: e.cluster.on_failure != "restart",
        "cluster.on_failure is {s.cluster.on_failure!r}",
        "set cluster.on_failure=restart",
    ),
    _Rule("cluster.lease", lambda e: True, "actors end with the process that started them"),
    _only_if_enabled(TensorBoardSection),
    _only_if_enabled(MlflowSection),
    _only_if_enabled(WandbSection),
)
"""The rules that detect settings without effect from the experiment alone.

If several rules apply to a key, the first one gives the warning.
"""

_GAME_RULES = (
    _Rule(
        "data.noise",
        lambda e, game: not any(v.kind == "real" for player in game.players for v in game.space(player)),
        "the models have no real-valued variable",
        "use real-valued data, without binarize",
    ),
    _Rule(
        "conduct.share",
        lambda e, game: round(e.conduct.share * len(game.players)) == 0,
        "a share of {s.conduct.share:g} of the players rounds to none",
        "raise it",
    ),
    _Rule(
        "gossip.order",
        lambda e, game: e.gossip.fan_out is None and isinstance(load_sampler(e.gossip.order), ByPosition),
        "all neighbours are chosen",
        "set gossip.fan_out",
    ),
    _replaced_for_all("defence", "kind options screen trust clip rows"),
    _replaced_for_all("verifier", "kind options keep least"),
    _replaced_for_all("privacy", "epsilon delta clip noise"),
)
"""The rules that need the built game to detect settings without effect."""
