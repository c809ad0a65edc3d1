"""Every generator plays with every release and every sender, and does so equally on all engines."""

from collections import defaultdict
from functools import partial
from itertools import product
from pydoc_data.topics import topics

import networkx as nx
import numpy as np
import pandas as pd
import pytest

import nashgossip as ng

from .generators import RECEIVED, Normal, NormalModule, keep

SITES = {
    f"{release} {sender}": (release, sender)
    for release, sender in product(("real", "protected", "budget"), ("generate", "pass-on"))
}
ROWS = 80

KINDS = {
    "trees": ("trees", {}),
    "mixture": ("low-rank-mixture", {}),
    "text-ngram": ("text-ngram", {}),
    "module": (NormalModule, {"steps": 5, "device": "cpu"}),
    "fit": (Normal, {}),
}

ENGINES = {
    "rounds": {"play.runner": "rounds"},
    "virtual": {"play.runner": "virtual", "play.mode": "synchronous"},
    "ray": {"play.runner": "ray", "play.mode": "synchronous", "play.workers": 2},
}


def data_of(kind):
    rng = np.random.default_rng(0)
    if kind == "text-ngram":
        words = topics["string-methods"].split()[:400]
        return {site: [" ".join(rng.choice(words, 6))[:40] for _ in range(ROWS)] for site in SITES}
    values = {site: rng.normal(k, 1, (ROWS, 5)) for k, site in enumerate(SITES)}
    if kind in ("mixture", "module"):
        return {site: {"x": rows} for site, rows in values.items()}
    return {site: pd.DataFrame(rows.round(3), columns=list("abcde")) for site, rows in values.items()}


def played(kind, engine, out, **more):
    name, options = KINDS[kind]
    settings = {
        "model.kind": name,
        "model.options": options,
        "model.players": {site: {"release": release, "sender": sender} for site, (release, sender) in SITES.items()},
        "privacy": {"secret": False, "players": {site: {"epsilon": 8} for site in SITES if "budget" in site}},
        "play.moves": 2,
        "play.samples": 60,
        "play.measure": 0,
        "play.baseline": False,
        "gossip.encoding": "plain",
        "data.holdout": 0,
        "data.test_share": 0,
        "after_play": [],
    }
    settings |= ENGINES[engine] | more
    return ng.run_data(data_of(kind), graph="ring", settings=settings, out=out / engine, progress=False)


def as_set(rows):
    """Returns the rows of a message or of a site, each as a text or as a tuple of rounded numbers."""
    if isinstance(rows, list):
        return set(rows)
    columns = list(rows.columns) if hasattr(rows, "columns") else list(rows)
    if columns == ["text"]:
        return set(rows["text"])
    return set(map(tuple, np.column_stack([rows[name] for name in columns]).astype(float).round(3).tolist()))


@pytest.mark.slow_after(1)
@pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")
@pytest.mark.parametrize("kind", KINDS)
def test_messages_come_from_the_sender_and_hold_no_private_row(kind, tmp_path):
    RECEIVED.clear()
    played(kind, "rounds", tmp_path, **{"gossip.receive": keep})
    sent, received = defaultdict(set), defaultdict(set)
    for sender, receiver, move, rows in RECEIVED:
        sent[sender, move - 1] |= as_set(rows)
        received[receiver, move] |= as_set(rows)
    private = set().union(*map(as_set, data_of(kind).values()))
    for site, (_, sender) in SITES.items():
        assert private.isdisjoint(sent[site, 0] | sent[site, 1]), site
        if site == "budget pass-on" and kind in ("mixture", "module"):
            continue  # These rows are shifted to the mean of the mixture.
        passed_on = len(sent[site, 1] & received[site, 1]) / len(sent[site, 1])
        assert passed_on > 0.3 if sender == "pass-on" else passed_on < 0.3, site


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::nashgossip.games.privacy.PrivacyWarning")
@pytest.mark.parametrize("kind", KINDS)
def test_all_engines_end_with_the_same_generators(kind, tmp_path):
    runs = [played(kind, engine, tmp_path) for engine in ENGINES]
    for site in SITES:
        first, *others = (ng.generate(run, site, rows=20).batches for run in runs)
        assert others == [first, first], site


class Watching(ng.agents.EmpiricalModel):
    """Keeps the first values of its own rows, and their weights."""

    seen = []  # noqa: RUF012

    def learn(self, sources, rng):
        own = [source for source in sources if source.own]
        self.seen.append((np.concatenate([source.batch.matrix() for source in own]), sum(one.weight for one in own)))
        super().learn(sources, rng)


@pytest.mark.parametrize("sender", ["generate", "pass-on"])
@pytest.mark.parametrize("release", ["real", "public", "protected", "budget"])
@pytest.mark.parametrize("shapes", [[()] * 3, [(3,)]], ids=["table", "array"])
def test_a_generator_sees_private_rows_only_with_a_real_release(shapes, release, sender):
    space = ng.games.Space(
        tuple(ng.games.Variable(f"x{k}", "real", shape, low=-9, high=9) for k, shape in enumerate(shapes))
    )
    rng = np.random.default_rng(0)
    rows = [space.batch({v.name: rng.normal(size=(300, *v.shape)) for v in space}) for _ in range(2)]
    stages = {"release": release, "sender": sender, "privacy": ng.games.Privacy(8) if release == "budget" else None}
    specs = {k: ng.PlayerSpec(model=partial(Watching, space), data=own, **stages) for k, own in enumerate(rows)}
    graph = ng.topology.attach_alpha(nx.complete_graph(2), self_weight=0.25)
    Watching.seen.clear()
    ng.runners.play(ng.games.Game(graph, specs), moves=1)
    private = np.concatenate([own.matrix() for own in rows])
    assert {bool(np.isin(seen, private).any()) for seen, _ in Watching.seen} == {release in ("real", "public")}
    # The real rows of this generator are all withheld, so nothing is received.
    assert min(weight for _, weight in Watching.seen) == pytest.approx(1 if release == "real" else 0.25)
