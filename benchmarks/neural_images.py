"""The accuracy of a CNN that is trained only on samples of `flow` with the option `latent`, and the flow's CPU time.

    python benchmarks/neural_images.py [--data mnist] [--seed 1] [--scored validation]

The flow learns from all training images, and generates 60,000. NIID-Bench's CNN is trained on these as a personal model
is, and scored on the test images. With `--scored validation`, the last 10,000 training images replace the test images.
It needs the extra `neural`.
"""

import argparse
import time

import numpy as np
import torch

from nashgossip.agents import Source
from nashgossip.agents.models.neural.classification.cnn import cnn
from nashgossip.agents.models.neural.classification.predictor import TorchClassifier
from nashgossip.agents.models.neural.latent_flow import LatentFlowModel
from nashgossip.agents.models.protocol import limited_threads
from nashgossip.games import Batch, load_dataset

SAMPLES, CLASSES = 60_000, 10


def accuracy(samples: Batch, scored: Batch, rng: np.random.Generator) -> float:
    """Returns the accuracy in % of a CNN that is trained on the samples."""
    torch.manual_seed(int(rng.integers(2**31)))
    classifier = TorchClassifier(cnn((1, 28, 28), CLASSES), scored.space, "label")
    classifier.learn([Source(samples, 1.0)], rng)
    return 100 * float((classifier.class_probabilities(scored).argmax(axis=1) == scored["label"]).mean())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", choices=["fashion-mnist", "mnist"], default="fashion-mnist")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--scored", choices=["test", "validation"], default="test")
    args = parser.parse_args()
    parts = ("train", "test") if args.scored == "test" else ("fit", "validation")
    rows, scored = (load_dataset(args.data, part=part).batch for part in parts)
    rng, start = np.random.default_rng(args.seed), time.process_time()
    model = LatentFlowModel(rows.space, seed=args.seed, device="cpu")
    model.learn([Source(rows, 1.0, own=True)], rng)
    learned = time.process_time()
    samples = model.generate(SAMPLES, rng)
    generated = time.process_time()
    print("accuracy,learning_seconds,generating_seconds")
    print(f"{accuracy(samples, scored, rng):g},{learned - start:.0f},{generated - learned:.0f}")


if __name__ == "__main__":
    with limited_threads(1):
        main()
