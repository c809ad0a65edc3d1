"""On every engine a changed key of an experiment changes the result, is refused, or is listed with a reason.

The quick tests change each key alone, in a game of synthetic data. The slow test also changes it in a context in which
it should have an effect, and for a family and a black box on a table. It prints the counts:

    pytest tests/runners/experiments/test_every_key.py -m slow -s

Ray is not started. For its two modes the prepared game is played in virtual time, and a key that only changes the
arguments of the engine counts as `passed on`; tests/runners/engines/cluster tests what the engine does with them.
"""

import contextlib
import dataclasses
import inspect
import typing
from functools import cache

import networkx as nx
import numpy as np
import pandas as pd
import pytest
from pydantic import BaseModel

from nashgossip.runners import Duration, Experiment, Network, Playthrough
from nashgossip.runners.engines import functions
from nashgossip.runners.experiments.conditions import ignored_in
from nashgossip.runners.experiments.engine_settings import automatic_clock
from nashgossip.runners.experiments.files.loading import experiment_of
from nashgossip.runners.experiments.prepare import prepare
from nashgossip.runners.experiments.sections.adversaries import OneDefenceSection, OneVerifierSection
from nashgossip.runners.experiments.sections.privacy.keys import OnePrivacySection
from nashgossip.topology import attach_alpha, trust, write_graph
from nashgossip.topology._support import names

from ...summaries import answer_here

ARRAYS = "topology={generator: array_k_out, arguments: {n: 4, k: 2}}"
ENGINES = {
    "rounds": ["play.runner=rounds"],
    "virtual": ["play.runner=virtual"],
    "fleet": ["play.runner=fleet"],
    "fleet on arrays": ["play.runner=fleet", ARRAYS],
    "ray asynchronous": ["play.runner=ray"],
    "ray synchronous": ["play.runner=ray", "play.mode=synchronous"],
}
BASE = {
    "name": "tiny",
    "topology": {"generator": "edges", "arguments": {"edges": [[0, 1], [1, 2], [2, 0], [2, 3]]}},
    "model": {"family": "gaussian"},
    "network": {"latency": {"mean": 0}},
    "play": {"moves": 3, "samples": 10, "measure": 20},
}

TABLE = ["data={source: table, file: rows.csv, label: c}"]
FAMILY = [*TABLE, "model={family: product, smoothing: 1}"]
BOX = [*TABLE, "model={kind: conditional-gaussian, options: {smoothing: 1}}"]
PERSONAL = [*BOX, "data.test_share=0.25", "model.personal={kind: naive-bayes}"]
ZIPF = ["data={source: random-tables}", "model={kind: table}"]
WORDS = ["data={source: words, options: {languages: [en, de], rows: 40, top: 200}}", "model={kind: ngram}"]
FILE = ["topology={file: edges.csv}"]
ATTACK = ["conduct={share: 0.25, behaviour: {kind: poisoner, how: shift, by: 3}}"]
PRIVATE = ["privacy={epsilon: 1, clip: 3}"]
LATE = ["network.latency={kind: exponential, mean: 2}", "play.moves=8"]
EDGE = "network.edges=[{sender: 0, listener: 1, %s}]"
SPLIT = "network.partitions=[{start: %s, end: %s, groups: [[%s]]}]"
MEMBERSHIP = ["changes={kind: membership, events: [[1, 0, leave]]}"]
REWIRING = ["topology={generator: ring, arguments: {n: 6}}", "changes={kind: rewiring, every: 1, fraction: 0.5}"]
DRAWN = ["topology={generator: ring, arguments: {n: 6}}", "changes.kind=random-regular"]
FAILING = ["changes={kind: failing-edges, failure_rate: 1}"]
SITES = ["network.sites.file=latencies.csv"]
PHYSICAL = ["network.sites={file: generated-gaia, assignment: order}"]
NEAR = ["verifier={kind: near, options: {point: 0}}"]


@pytest.fixture(autouse=True)
def _trusted_functions():
    trust("tests.agents.exchange.rows.test_functions")


def durations(key):
    """The probes of the keys of a `Duration`."""
    return {
        f"{key}.kind": ("exponential", f"{key}.mean=0.9"),
        f"{key}.mean": ("2.5", "network.latency.mean=1.5"),
        f"{key}.sigma": ("2", f"{key}={{kind: lognormal, sigma: 0.1}}"),
        f"{key}.shape": ("1.1", f"{key}={{kind: pareto, shape: 5}}"),
        f"{key}.trace": ("[0.1, 3]", f"{key}={{kind: trace, trace: [1]}}"),
        f"{key}.file": ("times.txt", f"{key}={{kind: trace, file: one.txt}}"),
        f"{key}.options": ("{takes: 2.5}", f"{key}={{kind: 'own_parts:duration'}}"),
    }


# Key → its new value, then the settings of a context in which it should have an effect. A value that holds "=" is a
# whole setting, for keys that cannot be set alone.
PROBES = {
    "seed": ("1",),
    "topology.generator": ("path", "topology={generator: ring, arguments: {n: 4}}"),
    "topology.arguments": (
        "topology.arguments.n=5",
        "topology={generator: small_world, arguments: {n: 4, k: 2, p: 0}}",
    ),
    "topology.seed": ("5", "topology={generator: small_world, arguments: {n: 6, k: 2, p: 1}}"),
    "topology.file": ("other.csv", *FILE),
    "topology.columns": ("{from: target, to: source}", *FILE, "topology.directed=true"),
    "topology.directed": ("true", *FILE),
    "topology.isolated": ("drop", "topology={file: lonely.graphml}"),
    "alpha.scheme": ("degree",),
    "alpha.self_weight": ("0.6",),
    "alpha.edges": (str([[j, i, int(i == j)] for j in range(4) for i in range(4) if {i, j} not in ({0, 3}, {1, 3})]),),
    "alpha.target_pooled": ("0.01", "alpha.scheme=tuned"),
    "alpha.anchored": ("false", "alpha.self_weight=0"),
    "alpha.rule": ("trust",),
    "play.metrics": ("{rows: 'own_parts:metric'}",),
    "data.source": ("zipf", "data={source: random-tables}", "model={kind: empirical}"),
    "data.options": ("{drop: [y]}", *FAMILY),
    "data.file": ("more.csv", *FAMILY),
    "data.label": ("g", "data={source: table, file: groups.csv, label: c}", "model={kind: naive-bayes}"),
    "data.classes": ("[0, 1, 2, 3, 4]", *TABLE, "model={kind: naive-bayes}"),
    "data.encoders": ("{x: log-mel}", *BOX),
    "data.player": ("g", "data={source: table, file: groups.csv, label: c}", "model={kind: naive-bayes}"),
    "data.columns": ("[x, c]", *FAMILY),
    "data.drop": ("[y]", *FAMILY),
    "data.split.kind": ("whole", *FAMILY),
    "data.split.options": ("{concentration: 50}", *FAMILY, "data.split={kind: quantity, options: {concentration: 5}}"),
    "data.holdout": ("0.5",),
    "data.blind": ("true", "data={source: breast-cancer}", "model={kind: naive-bayes}"),
    "data.declared": ("true", "data={source: breast-cancer}", "model={kind: naive-bayes}"),
    "data.train_rows.min": ("data.train_rows={min: 2, max: 8}", *FAMILY, "data.train_rows={min: 5, max: 8}"),
    "data.train_rows.max": ("data.train_rows={min: 2, max: 8}", *FAMILY, "data.train_rows={min: 2, max: 4}"),
    "data.schema": ("{columns: {x: {kind: real, bounds: [-1, 1], decimals: 2}}}", *BOX),
    "data.rows": ("50",),
    "data.spread": ("4",),
    "data.noise": ("0.5", *FAMILY),
    "data.judge": ("true", *WORDS),
    "data.test": ("{seed: 5}", *ZIPF),
    "data.test_share": ("0.25", *FAMILY),
    "data.group": ("g", "data={source: table, file: groups.csv, label: c, holdout: 0}", "model={kind: naive-bayes}"),
    "data.sites": ("[a, b, c, d]", *FAMILY),
    "data.plain_split": ("true", "data={source: table, file: twice.csv, label: c}", "model={kind: naive-bayes}"),
    "data.test_groups": (
        "g",
        "data={source: table, file: groups.csv, label: c, test_share: 0.3}",
        "model={kind: naive-bayes}",
    ),
    "data.distil": ("true", *TABLE, "model={kind: 'own_parts:model', options: {variables: [x, y, c]}}"),
    "data.pool": ("true", *BOX),
    "data.players": ("{0: {file: more.csv}}", *FAMILY),
    "data.observed": ("{0: [x, c]}", *BOX),
    "data.missing": ("{0: {c: 0.5}}", *BOX),
    "data.where": ("players",),
    "player_order": ("listed", "topology={generator: edges, arguments: {edges: [[3, 1], [1, 2], [2, 0], [2, 3]]}}"),
    "data.stream.rows": ("data.stream={rows: 5}", "data.stream={rows: 9}"),
    "data.stream.shared": ("data.stream={rows: 5, shared: true}", "data.stream={rows: 5}"),
    "model.kind": ("naive-bayes", *BOX),
    "model.family": ("gaussian-diagonal",),
    "model.players": ("{0: {kind: naive-bayes}}", *BOX),
    "model.release": ("protected", *BOX),
    "model.sender": ("pass-on", *BOX),
    "model.publish": ("[x]", *BOX),
    "model.personal.kind": ("conditional-gaussian", *BOX),
    "model.personal.options": ("{smoothing: 9}", *PERSONAL),
    "model.personal.sample": ("1", *PERSONAL),
    "model.personal.source_weights": ("learned", *PERSONAL),
    "model.personal.class_weights": ("equal", *PERSONAL),
    "model.personal.own_rows": ("generated", *PERSONAL),
    "model.personal.training": ("continual", *PERSONAL, "model.personal={kind: mlp, options: {steps: 3}}"),
    "model.personal.curve": ("true", *PERSONAL, "play.measurements=4"),
    "model.dimension": ("2",),
    "model.classes": ("2", "model={family: class-conditional-gaussian, smoothing: 1}"),
    "model.options": ("{variance: 4}",),
    "model.smoothing": ("5",),
    "model.step.size": ("0.5",),
    "model.step.horizon": ("2",),
    "model.start": ("reference",),
    "gossip.style": ("pull",),
    "gossip.fan_out": ("1",),
    "gossip.order": ("round-robin", "gossip.fan_out=1"),
    "gossip.every": ("2",),
    "gossip.fresh": ("true",),
    "gossip.memory.window": ("gossip.memory={window: 2}",),
    "gossip.memory.budget": ("gossip.memory={budget: 15}",),
    "gossip.send": ("tests.agents.exchange.rows.test_functions:first_half",),
    "gossip.receive": ("tests.agents.exchange.rows.test_functions:first_half",),
    "gossip.echo": ("0.5",),
    "gossip.weights": ("rows",),
    "gossip.sampling": ("stratified",),
    "gossip.encoding": ("compact-16",),
    "gossip.balanced": ("true", "model={family: class-conditional-gaussian, smoothing: 1}"),
    **durations("network.compute"),
    **durations("network.latency"),
    "network.speed": ("{0: 3}",),
    "network.bandwidth": ("100",),
    "network.uplink": ("100",),
    "network.downlink": ("100",),
    "network.example_time": (
        "0.01",
        "model={family: class-conditional-gaussian, smoothing: 1, personal: {kind: mlp}}",
        "play.exchange={kind: d-psgd, options: {steps: 1}}",
    ),
    "network.message_size": ("5000", "network.bandwidth=2000"),
    "network.read_at": ("end", "network.latency.mean=0.5"),
    "network.loss": ("0.5",),
    "network.duplication": ("0.5",),
    "network.ordered": ("true", *LATE),
    "network.edges.sender": (EDGE.replace("0", "2") % "loss: 1", EDGE % "loss: 1"),
    "network.edges.listener": (EDGE.replace("1", "2") % "loss: 1", EDGE % "loss: 1"),
    "network.edges.latency": (EDGE % "latency: {mean: 2}",),
    "network.edges.bandwidth": (EDGE % "bandwidth: 100",),
    "network.edges.loss": (EDGE % "loss: 1",),
    "network.edges.duplication": (EDGE % "duplication: 1",),
    "network.edges.ordered": (EDGE % "ordered: true", *LATE),
    "network.churn.up": ("network.churn={up: 0.5, down: 1}", "network.churn={up: 9, down: 1}"),
    "network.churn.down": ("network.churn={up: 1, down: 9}", "network.churn={up: 1, down: 0.1}"),
    "network.link_churn.up": ("network.link_churn={up: 0.5, down: 1}", "network.link_churn={up: 9, down: 1}"),
    "network.link_churn.down": ("network.link_churn={up: 1, down: 9}", "network.link_churn={up: 1, down: 0.1}"),
    "network.events": ("[[1, 0, down]]",),
    "network.events_file": ("events.csv",),
    "network.events_columns": ("{time: 2, player: 1}", "network.events_file=events.csv"),
    "network.time_origin": ("1", "network.events_file=events.csv"),
    "network.partitions.start": (SPLIT % (0, 3, 0), SPLIT % (2, 3, 0)),
    "network.partitions.end": (SPLIT % (0, 3, 0), SPLIT % (0, 1, 0)),
    "network.partitions.groups": (SPLIT % (0, 3, 0), SPLIT % (0, 3, 3)),
    "network.sites.file": ("latencies.csv",),
    "network.sites.regions": ("{a: {b: 2}}", "network.sites={regions: {a: {b: 0}}, assignment: even}"),
    "network.sites.assignment": ("sample", *SITES),
    "network.sites.seed": ("1", *SITES, "network.sites.assignment=sample"),
    "network.sites.columns": ("{latency: max}", "network.sites={file: pings.csv, assignment: even}"),
    "network.sites.unit": ("ms", *SITES),
    "network.sites.round_trip": ("true", *SITES),
    "network.sites.fill_zeros": ("false", *SITES),
    "network.sites.within": ("2", "network.sites={regions: {a: {b: 0}}, assignment: even}"),
    "network.sites.per_km": ("1", *PHYSICAL),
    "network.sites.capacity": ("100", *PHYSICAL),
    "network.sites.if_missing": ("generate", *SITES),
    "changes.kind": ("membership", "changes.events=[[1, 0, leave]]"),
    "changes.every": ("2", *REWIRING),
    "changes.moves_per_graph": ("2", *DRAWN),
    "changes.degree": ("1", *DRAWN),
    "changes.graphs": ("[{generator: star}]", "changes={kind: cycle, graphs: [{generator: complete}]}"),
    "changes.fraction": ("0", *REWIRING),
    "changes.failure_rate": ("0.1", *FAILING),
    "changes.repair_rate": ("9", *FAILING),
    "changes.seed": ("1", *FAILING),
    "changes.files": ("[[0, alpha.graphml]]", "changes={kind: files, files: [[0, beta.graphml]]}"),
    "changes.events": ("[[1, 1, leave]]", *MEMBERSHIP),
    "changes.events_columns": ("{time: 2, player: 1}", "changes={kind: membership, events_file: leaves.csv}"),
    "changes.events_file": ("leaves.csv", *MEMBERSHIP),
    "changes.rule": ("self", *MEMBERSHIP),
    "conduct.players": ("{0: {kind: poisoner, how: shift, by: 3}}",),
    "conduct.share": ("0.5", *ATTACK),
    "conduct.behaviour": ("{kind: poisoner, how: shift, by: 9}", *ATTACK),
    "conduct.seed": ("1", *ATTACK),
    "defence.kind": ("'own_parts:Defence'",),
    "defence.options": ("{share: 0.5}", "defence.kind='own_parts:Defence'"),
    "defence.screen": ("{level: 0.9}",),
    "defence.trust": ("{}",),
    "defence.clip": ("0.1",),
    "defence.rows": ("4", "defence.trust={}"),
    "defence.players": ("{0: {clip: 0.1}}",),
    "verifier.kind": ("verifier={kind: near, options: {point: 0}}",),
    "verifier.options": ("{point: 9}", *NEAR),
    "verifier.keep": ("0.2", *NEAR),
    "verifier.least": ("1e9", *NEAR),
    "verifier.players": ("{0: {kind: near, options: {point: 0}}}",),
    "commons": ("[0]",),
    "privacy.epsilon": ("2", *PRIVATE),
    "privacy.delta": ("0.001", *PRIVATE),
    "privacy.clip": ("2", *PRIVATE),
    "privacy.noise": ("2", *PRIVATE),
    "privacy.secret": ("false", *PRIVATE),
    "privacy.selection": ("0.1", *PRIVATE),
    "privacy.categories": ("{x: [a]}", *PRIVATE),
    "privacy.recipe": ("true", *PRIVATE),
    "privacy.players": ("{0: {epsilon: 1, clip: 3}}",),
    "play.runner": ("fleet", "play.runner=rounds"),
    "play.moves": ("4",),
    "play.samples": ("20",),
    "play.mode": ("synchronous", "play.mode=asynchronous"),
    "play.clock": ("simulated",),
    "play.deadline": ("1.5", "play.mode=synchronous", "network.latency.mean=2"),
    "play.time_limit": ("2",),
    "play.exchange": ("fedavg",),
    "play.rate": ("5",),
    "play.every": ("2",),
    "play.patience": ("60",),
    "play.workers": ("2",),
    "play.measure": ("10",),
    "play.measurements": ("4",),
    "play.regret_steps": ("1",),
    "play.baseline": ("false",),
    "play.checkpoint_seconds": ("1",),
    "play.precision": ("float64",),
    "cluster.address": ("local",),
    "cluster.namespace": ("other",),
    "cluster.players_per_actor": ("2",),
    "cluster.cpus": ("0.1",),
    "cluster.gpus": ("1",),
    "cluster.placement": ("spread",),
    "cluster.labels": ("{zone: a}",),
    "cluster.nodes": ("{0: {zone: a}}",),
    "cluster.players.cpus": ("cluster.players={0: {cpus: 1}}",),
    "cluster.players.gpus": ("cluster.players={0: {gpus: 1}}",),
    "cluster.players.memory": ("cluster.players={0: {memory: 1e9}}",),
    "cluster.on_failure": ("fail",),
    "cluster.restarts": ("1",),
    "cluster.oversubscribe": ("true",),
    "cluster.start_timeout": ("30",),
    "cluster.metrics": ("false",),
    "audit.batches": ("2",),
    "audit.stride": ("2", "audit.batches=2"),
    "audit.canaries": ("5", "audit.batches=2"),
}

RAY = ("ray asynchronous", "ray synchronous")
TRACKERS = "chooses where metrics are sent; tests/runners/runs/test_observers.py tests it"

# Key → why a change may leave the result as it is without a refusal, and on which engines; on all if none is named.
LISTED = {
    "player_order": ("The graph may list its players in sorted order already.",),
    "name": ("names the directory and the report",),
    "description": ("is shown in the terminal and in the report",),
    "cares_about": ("chooses the gain in the headline; test_gain.py tests it",),
    "after_play": ("names the steps that follow the play; test_running.py tests it",),
    "play.checked_players": ("limits the checks of black-box players; test_nash_condition.py tests it",),
    "variants": ("offers groups of settings, which take effect when one is chosen",),
    "chosen": ("records the variants that were chosen",),
    "data.plain_split": ("applies only to rows with groups or repeats",),
    "topology.isolated": ("applies only to a graph with isolated players",),
    "privacy.recipe": ("is quiet without a budget, so that studies can vary ε; test_epsilon.py tests it",),
    **dict.fromkeys(["privacy.secret", "privacy.selection", "privacy.categories"], ("is quiet without a budget too",)),
    "alpha.anchored": ("permits a graph without anchors, and changes no other",),
    "network.compute.kind": ("a fleet has exponential compute times anyway", "fleet", "fleet on arrays"),
    "network.compute.mean": ("is the unit of virtual time, which matters only beside other times", "virtual"),
    "network.in_seconds": ("labels simulated time; tests/runners/experiments/files/test_units.py tests it",),
    "network.edges.ordered": ("applies only to an edge whose messages can overtake each other", "virtual"),
    "network.sites.fill_zeros": ("a round waits only for its slowest message", "ray synchronous"),
    "network.read_at": ("is quiet without asynchronous moves, because stored runs of all engines have `end`",),
    "play.mode": ("players that move together on a perfect network are synchronous anyway", "rounds", "virtual"),
    "play.clock": ("the clock is simulated anyway", "virtual"),
    "play.workers": ("changes the speed; results must not depend on it", "rounds", "fleet", "fleet on arrays"),
    "play.checkpoint_seconds": (
        "spaces checkpoints; results must not depend on it",
        "rounds",
        "virtual",
        "fleet",
        "fleet on arrays",
    ),
    "cluster.metrics": ("switches Ray's metrics; tests/runners/runs/test_cluster_metrics.py tests it", *RAY),
    "audit.batches": ("chooses what is stored for an audit; tests/runners/engines/test_published.py tests it",),
    "audit.stride": ("chooses what is stored for an audit; tests/runners/engines/test_published.py tests it",),
    **{
        f"observe.{name}.{key}": (TRACKERS,)
        for name in ("tensorboard", "mlflow", "wandb")
        for key in ("enabled", "series")
    },
    **{f"observe.mlflow.{key}": (TRACKERS,) for key in ("experiment", "tracking")},
    **{f"observe.wandb.{key}": (TRACKERS,) for key in ("project", "entity", "online")},
}

VERDICTS = ("changes", "passed on", "unused", "listed", "refused", "unchanged")
"""A key is counted under the first of these that one of its probes has; `unchanged` if the key had that value."""

OWN_PARTS = """
from dataclasses import replace
from nashgossip.agents import NaiveBayesModel

def model(space, **options):
    return NaiveBayesModel(space, label="c")

def duration(sender, receiver, time, takes=0.5):
    return takes

def metric(context):
    return context.move

class Defence:
    shares = {}
    def __init__(self, rows, *, seed, index, share=0.9):
        self.share = share
    def weigh(self, weights, *, commit):
        return replace(weights, own=self.share)
    def resize(self, neighbours):
        pass
"""


def schema_keys(section=Experiment, prefix=""):
    """All dotted keys, those inside optional sections and lists too. Types that occur twice are expanded once."""
    hints = typing.get_type_hints(section)
    for name in section.model_fields if issubclass(section, BaseModel) else section.__dataclass_fields__:
        inner = [
            kind
            for kind in types_in(hints[name])
            if kind not in (OneDefenceSection, OneVerifierSection, OnePrivacySection)
        ]
        if inner and prefix + name not in ("network.edges.latency", "changes.graphs"):
            yield from schema_keys(inner[0], f"{prefix}{name}.")
        else:
            yield prefix + name


def types_in(hint):
    if isinstance(hint, type) and (issubclass(hint, BaseModel) or dataclasses.is_dataclass(hint)):
        return [hint]
    return [kind for argument in typing.get_args(hint) for kind in types_in(argument)]


def write_files(folder):
    rng = np.random.default_rng(0)
    for name in ("rows", "more", "groups"):
        rows = pd.DataFrame({"x": rng.normal(size=48), "y": rng.normal(size=48), "c": rng.choice(["a", "b"], 48)})
        (rows.assign(g=np.arange(48) % 4) if name == "groups" else rows).to_csv(folder / f"{name}.csv", index=False)
    pd.concat([rows, rows]).to_csv(folder / "twice.csv", index=False)
    texts = {
        "edges.csv": "source,target\n0,1\n1,2\n2,0\n2,3\n",
        "other.csv": "source,target\n0,1\n1,2\n2,3\n",
        "pings.csv": "from,to,avg,max\na,b,0.1,2\n",
        "events.csv": "1,0,down\n",
        "leaves.csv": "2,1,leave\n",
        "times.txt": "0.1\n3\n",
        "latencies.csv": "0,0,1.5,3\n1.5,0,0.5,1\n0.5,1.5,0,0.2\n3,1,2.5,0\n",
        "one.txt": "1\n",
        "own_parts.py": OWN_PARTS,
    }
    for name, text in texts.items():
        (folder / name).write_text(text)
    lonely = nx.path_graph(3)
    lonely.add_node(3)
    nx.write_graphml(lonely, folder / "lonely.graphml")
    write_graph(attach_alpha(nx.path_graph(4), 0.2), folder / "alpha.graphml")
    write_graph(attach_alpha(nx.path_graph(4), 0.7), folder / "beta.graphml")


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    """Changes into a folder with the files that the probes name."""
    folder = tmp_path_factory.mktemp("keys")
    write_files(folder)
    with contextlib.chdir(folder), pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(folder)
        patch.setattr(names, "_TRUSTED", ["own_parts"])
        yield


class Observed(typing.NamedTuple):
    experiment: Experiment
    unused: list
    result: int
    handed_over: str | None


@cache
def observe(settings):
    """The unused keys, a hash of what is played and measured, and the arguments for Ray; None if it is refused."""
    try:
        ready = prepare(experiment_of(BASE, settings=settings), answer_here)
    except ValueError:
        return None
    plan, runner, options, handed_over = ready.experiment, ready.experiment.play.runner, ready.options, None
    if runner == "ray" and ready.engine.traits.simulated:
        handed_over = repr({**options, "graphs": None})
        runner, options = "virtual", ready.engine._virtual.options
    elif runner == "ray":
        network = Network(compute=Duration("constant" if plan.play.mode == "synchronous" else "exponential"))
        handed_over = repr({**options, "graphs": None})
        runner, options = "virtual", {"network": network, "graphs": options.get("graphs")}
        if plan.play.exchange == "fedavg":  # Its server needs rounds.
            options["mode"] = "synchronous"
    game = ready.game
    if plan.data.where == "players":
        game = prepare(experiment_of(BASE, settings=[*settings, "data.where=driver"]), examined=False).game
    options = {**options, "seed": plan.seed, "moves": plan.play.moves, "measurements": ready.measurements}
    if plan.data.source == "words":  # the classifier is used outside the engine
        steps = Playthrough(game, runner, examiner=ready.examiner, **options)
        seen = [step.measurement and step.measurement.shares for step in steps]
    else:
        seen = [
            (
                (one.time, one.simulated_time, one.messages, one.bytes, [view.mean for view in one.players]),
                [rows and dict(rows.arrays) for rows in one.samples.values()],
                repr((one.figures, one.scores, one.regret_estimates, [b.gains for b in one.baselines.values()])),
            )
            for one in inspect.unwrap(functions.ENGINES[runner])(game, **options)
        ]
    messages = list(ignored_in(ready.review).values())
    return Observed(plan, messages, hash(to_bytes(seen)), handed_over)


def to_bytes(value):
    """The content of nested values and arrays."""
    if isinstance(value, dict):
        value = list(value.items())
    if isinstance(value, list | tuple):
        return b"|".join(map(to_bytes, value))
    return value.tobytes() if isinstance(value, np.ndarray) else repr(value).encode()


def verdict_of(key, engine, context):
    """What a change of the key does on an engine, in a context."""
    value = PROBES[key][0]
    if engine == "fleet on arrays" and any(setting.startswith("topology=") for setting in context):
        context = []
    settings = (*ENGINES[engine], *context)
    after = observe((*settings, value if "=" in value else f"{key}={value}"))
    if after is None:
        return "refused"
    if automatic_clock(after.experiment) == "simulated":  # A key must do more than choose the clock.
        return verdict_of(key, engine, [*context, "play.clock=simulated"])
    if (before := observe(settings)) and before.experiment == after.experiment:
        return "unchanged"
    named = [message.split()[0] for message in after.unused]
    if any(f"{key}.".startswith(f"{name}.") for name in named):
        # The reason must be true. Two settings still change the rows, as their reasons say.
        assert key in ("data.test_share", "data.stream.shared") or before is None or before.result == after.result, (
            after.unused
        )
        return "unused"
    if before is None or before.result != after.result:
        return "changes"
    if before.handed_over != after.handed_over:
        return "passed on"
    reason, *engines = LISTED.get(key, (None,))
    return "listed" if reason and engine in (engines or ENGINES) else "silent"


def test_every_key_of_the_schema_is_probed_or_listed():
    assert set(schema_keys()) == PROBES.keys() | LISTED.keys()


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_no_key_is_ignored_in_silence(files, engine):
    assert [key for key in PROBES if verdict_of(key, engine, []) == "silent"] == []


def test_a_key_without_a_rule_is_found(files, monkeypatch):
    monkeypatch.setattr("nashgossip.runners.experiments.conditions._review", lambda *arguments: {})
    monkeypatch.setitem(globals(), "observe", observe.__wrapped__)
    assert verdict_of("changes.events", "virtual", []) == "silent"


@pytest.mark.exhaustive
def test_no_key_is_ignored_in_silence_in_other_contexts(files):
    found = {(engine, key): {"listed"} for engine in ENGINES for key in LISTED}
    for engine in ENGINES:
        for key, (_, *context) in PROBES.items():
            tables = [FAMILY, BOX] if engine == "rounds" or key.startswith(("data.", "model.")) else []
            found[engine, key] = {verdict_of(key, engine, settings) for settings in ([], context, *tables)}
    silent = [place for place, verdicts in found.items() if "silent" in verdicts]
    assert not silent, str(silent)
    # A probe that is refused everywhere, as after a typing error, would show nothing.
    assert [key for key in PROBES if all(found[engine, key] == {"refused"} for engine in ENGINES)] == []
    best = pd.Series({place: min(verdicts, key=VERDICTS.index) for place, verdicts in found.items()})
    counts = best.groupby(level=0, sort=False).value_counts().unstack(fill_value=0)
    print(counts.reindex(columns=VERDICTS[:-1], fill_value=0).assign(keys=counts.sum(axis=1)).to_string())
