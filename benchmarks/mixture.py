"""The accuracy and the privacy leak of `low-rank-mixture` by capacity, its loss under refitting, and its speed.

    python benchmarks/mixture.py capacity [--data mnist] [--rows-per-cluster 50 250 300 400]
    python benchmarks/mixture.py refits
    python benchmarks/mixture.py speed

`capacity`: ten players hold two classes each and send 6,000 rows once, and NIID-Bench's CNN is trained on these rows.
The audit attacks one message of 6,000 rows from a player with 3,000 images of each of the classes 6 and 7.
`refits`: the same rows are relayed by players that have no rows of their own, in messages of 2,400 rows per class.
Accuracy is measured on the last 10,000 training rows, which no player holds. It needs the extra `neural`.
"""

import argparse
import pickle
import time
from functools import partial

import numpy as np
import torch

from nashgossip.agents import LowRankMixtureModel, Source
from nashgossip.agents.models.neural.classifier import TorchClassifier
from nashgossip.agents.models.neural.cnn import cnn
from nashgossip.agents.models.protocol import limited_threads
from nashgossip.games import Batch, Game, PlayerSpec, load_dataset
from nashgossip.runners import load_experiment
from nashgossip.runners.audits import audit_batches
from nashgossip.runners.engines.published import PublishedBatch
from nashgossip.topology import attach_alpha, generate_graph

MESSAGE, CLASSES = 6000, 10


def of_class(rows: Batch, c: int) -> np.ndarray:
    return np.flatnonzero(rows["label"] == c)


def message(source: Source, n: int, rng: np.random.Generator, **options: int) -> Batch:
    """Returns n rows of a model that has learned from one source."""
    model = LowRankMixtureModel(source.batch.space, **options)
    model.learn([source], rng)
    return model.generate(n, rng)


def first_messages(rows: Batch, rng: np.random.Generator, **options: int) -> list[Batch]:
    """Returns the message of each player i, which holds half of class i and half of class i + 1."""
    held = [np.r_[of_class(rows, i)[::2], of_class(rows, (i + 1) % CLASSES)[1::2]] for i in range(CLASSES)]
    return [message(Source(rows.select(own), 1.0, own=True), MESSAGE, rng, **options) for own in held]


def accuracy(messages: list[Batch], validation: Batch, rng: np.random.Generator) -> float:
    """Returns the accuracy in % of a CNN that is trained on the messages."""
    torch.manual_seed(int(rng.integers(2**31)))
    classifier = TorchClassifier(cnn((1, 28, 28), CLASSES), validation.space, "label")
    classifier.learn([Source(rows, 1 / len(messages)) for rows in messages], rng)
    return 100 * float((classifier.class_probabilities(validation).argmax(axis=1) == validation["label"]).mean())


def attacks(rows: Batch, rng: np.random.Generator, **options: int) -> dict[str, float]:
    """Returns the AUC of each attack of the audit that needs no shadow games, against 2,000 held-out images."""
    own, held_out = (
        rows.select(np.r_[of_class(rows, 6)[part], of_class(rows, 7)[part]])
        for part in (slice(3000), slice(3000, 4000))
    )
    model = partial(LowRankMixtureModel, rows.space, **options)
    specs = {
        0: PlayerSpec(model=model, data=own, holdout=held_out, label="label"),
        1: PlayerSpec(model=model, data=own),
    }
    game = Game(attach_alpha(generate_graph("complete", n=2), 0.5), specs)
    sent = PublishedBatch(0, 0, (1,), message(Source(own, 1.0, own=True), MESSAGE, rng, **options))
    audit = audit_batches(load_experiment("ring"), game, [sent], shadows=0, max_distance=1)
    return {name: round(found.auc, 3) for name, found in audit.together[0].attacks.items() if found is not None}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["capacity", "refits", "speed"])
    parser.add_argument("--data", choices=["fashion-mnist", "mnist"], default="fashion-mnist")
    parser.add_argument("--rows-per-cluster", type=int, nargs="+", default=[50, 250, 300, 400])
    parser.add_argument("--seed", type=int, default=0)
    args = parser.parse_args()
    rows, validation = (load_dataset(args.data, part=part).batch for part in ("fit", "validation"))
    rng = np.random.default_rng(args.seed)
    if args.what == "capacity":
        for size in args.rows_per_cluster:
            rng = np.random.default_rng(args.seed)
            leak = attacks(rows, rng, rows_per_cluster=size)
            score = accuracy(first_messages(rows, rng, rows_per_cluster=size), validation, rng)
            print(f"{size} rows per cluster: accuracy {score:.1f} %, AUC {leak}", flush=True)
    elif args.what == "refits":
        sent = Batch.concatenate(first_messages(rows, rng))
        for refit in range(1, 9):
            sent = message(Source(sent, 1.0), 2400 * CLASSES, rng)
            if refit in (4, 8):
                print(f"{refit} refits: accuracy {accuracy([sent], validation, rng):.1f} %", flush=True)
    else:
        own = Source(rows.select(of_class(rows, 0)), 1 / 3, own=True)
        received = [Source(rows.select(slice(start, start + 12_000)), 1 / 3) for start in (0, 12_000)]
        model = LowRankMixtureModel(rows.space)
        for _ in range(3):
            start = time.process_time()
            model.learn([own, *received], rng)
            fitted = time.process_time()
            model.generate(12_000, rng)
            print(f"CPU seconds: learn {fitted - start:.2f}, generate {time.process_time() - fitted:.2f}")
        print(f"state: {len(pickle.dumps(model.state())) / 1e6:.0f} MB")


if __name__ == "__main__":
    with limited_threads(1):
        main()
