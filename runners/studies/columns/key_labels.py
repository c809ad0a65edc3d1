"""The names and units under which the keys of an experiment appear in figures."""

import re

_LABELS = {
    "seed": "seed",
    "topology.generator": "graph",
    "topology.file": "graph file",
    "topology.seed": "seed of the graph",
    "topology.arguments": "graph parameters",
    "topology.arguments.n": "graph size n",
    "alpha.scheme": "weighting scheme",
    "alpha.self_weight": "self-weight α (weight of own data)",
    "alpha.edges": "edge weights",
    "alpha.anchored": "real data must reach all players",
    "alpha.rule": "weighting rule",
    "data.source": "data set",
    "data.split": "data partition",
    "data.holdout": "held-out fraction of the rows",
    "data.train_rows": "training set size (rows per player)",
    "data.rows": "data size (rows per player)",
    "data.spread": "heterogeneity of the players' data",
    "data.noise": "standard deviation of the added noise",
    "data.judge": "evaluation classifier",
    "data.test_share": "test fraction of the rows",
    "data.distil": "distillation",
    "data.pool": "pooled data",
    "data.missing": "fraction of missing values",
    "data.stream.rows": "new real data (rows per move)",
    "model.kind": "model",
    "model.classes": "number of classes",
    "model.smoothing": "smoothing (pseudo-counts)",
    "model.step.size": "step size η",
    "model.step.horizon": "step size horizon (moves)",
    "model.start": "initial model",
    "model.options.rate": "learning rate",
    "model.options.batch": "batch size (rows)",
    "model.options.steps": "gradient steps per move",
    "gossip.fan_out": "fan-out (peers per exchange)",
    "gossip.order": "peer sampling",
    "gossip.every": "exchange interval (moves)",
    "gossip.fresh": "separate rows for each receiver",
    "gossip.memory": "message memory",
    "gossip.memory.window": "memory (messages per neighbour)",
    "gossip.memory.budget": "memory (rows per neighbour)",
    "gossip.echo": "weight of the own last message",
    "gossip.weights": "weighting of rows",
    "gossip.sampling": "sampling of messages",
    "gossip.encoding": "message encoding",
    "network.compute": "compute time per move ({time})",
    "network.compute.kind": "distribution of compute times",
    "network.compute.mean": "mean compute time per move ({time})",
    "network.compute.sigma": "standard deviation of log compute time",
    "network.compute.shape": "Pareto shape of compute times",
    "network.speed": "relative speed of players",
    "network.latency": "latency ({time})",
    "network.latency.kind": "distribution of latencies",
    "network.latency.mean": "mean latency ({time})",
    "network.latency.sigma": "standard deviation of log latency",
    "network.latency.shape": "Pareto shape of latencies",
    "network.bandwidth": "link bandwidth (bytes per {tick})",
    "network.uplink": "uplink bandwidth (bytes per {tick})",
    "network.downlink": "downlink bandwidth (bytes per {tick})",
    "network.message_size": "nominal message size (bytes)",
    "network.loss": "message loss probability",
    "network.duplication": "message duplication probability",
    "network.ordered": "in-order delivery",
    "network.churn.up": "mean uptime of a player ({time})",
    "network.churn.down": "mean downtime of a player ({time})",
    "network.link_churn.up": "mean uptime of a link ({time})",
    "network.link_churn.down": "mean downtime of a link ({time})",
    "network.read_at": "when a move reads its messages",
    "network.sites.file": "physical network",
    "network.sites.assignment": "placement of players on sites",
    "network.sites.within": "latency within a site ({time})",
    "network.sites.per_km": "latency per km ({time})",
    "network.sites.capacity": "core link bandwidth (bytes per {tick})",
    "changes.kind": "kind of graph change",
    "changes.moves_per_graph": "lifetime of a graph (moves)",
    "changes.degree": "degree of the random graphs",
    "changes.every": "interval between graph changes ({time})",
    "changes.fraction": "fraction of edges rewired",
    "changes.failure_rate": "link failure rate (per {tick})",
    "changes.repair_rate": "link repair rate (per {tick})",
    "conduct.players": "Byzantine players",
    "conduct.share": "fraction of Byzantine players",
    "conduct.behaviour": "attack",
    "defence.clip": "largest weight share of one neighbour",
    "defence.rows": "rows compared by the defence",
    "verifier.keep": "fraction of rows that the verifier keeps",
    "commons": "shared data pools",
    "privacy.epsilon": "privacy budget ε",
    "privacy.delta": "privacy parameter δ",
    "privacy.clip": "clipping bound C",
    "privacy.noise": "noise multiplier σ",
    "play.runner": "engine",
    "play.samples": "message size (rows)",
    "play.mode": "synchronisation",
    "play.deadline": "deadline of a round ({time})",
    "play.exchange": "content of messages",
    "play.rate": "move rate (moves per player and s)",
    "play.every": "interval between observations",
    "play.patience": "time limit of a move (s)",
    "play.workers": "number of workers",
    "play.precision": "floating-point precision",
    "play.measure": "evaluation sample (rows per player)",
    "play.measurements": "number of evaluations",
    "play.regret_steps": "training steps of the regret estimate",
    "play.checkpoint_seconds": "checkpoint interval (s)",
    "cluster.cpus": "CPUs per actor",
    "cluster.gpus": "GPUs per actor",
    "cluster.players_per_actor": "players per actor",
}
"""The figure label of each experiment key.

In a label, `{time}` stands for the unit of simulated time, as in "latency (s)". `{tick}` stands for its singular form,
as in "bytes per unit of time".
"""

_SECTIONS = {
    "topology.arguments": "graph parameter",
    "topology": "graph",
    "alpha": "weights",
    "data.split.options": "partition parameter",
    "data.options": "data option",
    "model.options": "model option",
    "changes": "graph changes",
    "conduct": "attack",
    "play": "",
}
"""Maps a key prefix to the words that replace it in a label. It applies only to keys that `_LABELS` does not list."""


def key_label(key: str, time_unit: str | None = None) -> str:
    """Returns the label of an experiment key, with the unit of its plain numbers in parentheses.

    A key without a label of its own, such as an option of the user's model, is spelled out word by word.

    Arguments:
        key: the dotted key.
        time_unit: the unit of simulated time, or None if it is not known.

    >>> key_label("network.latency.mean", "s"), key_label("model.options.hidden_units")
    ('mean latency (s)', 'model option hidden units')
    """
    if match := re.fullmatch(r"(\w+)\.players\.([^.]+)\.(.+)", key):
        return f"player {match[2]}: {key_label(f'{match[1]}.{match[3]}', time_unit)}"
    if label := _LABELS.get(key) or _LABELS.get(key.removesuffix(".kind").removesuffix(".default")):
        return label.format(time=time_unit or "units of time", tick="s" if time_unit == "s" else "unit of time")
    for section, words in _SECTIONS.items():
        if key.startswith(f"{section}."):
            key = words + key.removeprefix(section)
            break
    return re.sub(r"[._]", " ", key).strip()
