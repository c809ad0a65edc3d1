"""The accuracy of a CNN that is trained only on samples of `flow` with the option `latent`, and the flow's CPU time.

    python benchmarks/neural_images.py [--data mnist] [--seeds 0 1 2] [--scored validation] [--picture samples.png]

The flow learns from all training images, and generates 60,000. NIID-Bench's CNN is trained on these as a personal model
is, and scored on the test images. With `--scored validation`, the last 10,000 training images replace the test images.
The AUC is that of a membership attack by the distance to the nearest sample, on 2,000 training and 2,000 scored images.
It needs the extra `neural`.
"""

import argparse
import time

import numpy as np
import torch
from matplotlib.image import imsave
from sklearn.metrics import roc_auc_score

from nashgossip.agents import Source
from nashgossip.agents.models.neural.classifier import TorchClassifier
from nashgossip.agents.models.neural.cnn import cnn
from nashgossip.agents.models.neural.latent_flow import LatentFlowModel
from nashgossip.agents.models.protocol import limited_threads
from nashgossip.games import Batch, load_dataset

SAMPLES, CLASSES, ATTACKED = 60_000, 10, 2000


def accuracy(samples: Batch, scored: Batch, rng: np.random.Generator) -> float:
    """Returns the accuracy in % of a CNN that is trained on the samples."""
    torch.manual_seed(int(rng.integers(2**31)))
    classifier = TorchClassifier(cnn((1, 28, 28), CLASSES), scored.space, "label")
    classifier.learn([Source(samples, 1.0)], rng)
    return 100 * float((classifier.class_probabilities(scored).argmax(axis=1) == scored["label"]).mean())


def nearest_auc(samples: Batch, members: Batch, others: Batch, rng: np.random.Generator) -> float:
    """Returns the AUC with which the distance to the nearest sample separates members from other images."""
    attacked = np.concatenate([rng.choice(rows["x"], ATTACKED, replace=False) for rows in (members, others)])
    targets, made = (torch.tensor(x, dtype=torch.float32).flatten(1) for x in (attacked, samples["x"]))
    distances = torch.stack([torch.cdist(targets, part).amin(1) for part in made.split(5000)]).amin(0)
    return float(roc_auc_score(np.repeat([1, 0], ATTACKED), -distances.numpy()))


def save_picture(samples: Batch, path: str) -> None:
    """Saves the first 20 samples of each class as one row of a picture."""
    rows = [np.hstack(list(samples["x"][samples["label"] == c][:20])) for c in range(CLASSES)]
    imsave(path, np.vstack(rows), cmap="gray", vmin=0, vmax=1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--data", choices=["fashion-mnist", "mnist"], default="fashion-mnist")
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    parser.add_argument("--scored", choices=["test", "validation"], default="test")
    parser.add_argument("--picture", help="a PNG file for samples of the last seed")
    args = parser.parse_args()
    parts = ("train", "test") if args.scored == "test" else ("fit", "validation")
    rows, scored = (load_dataset(args.data, part=part).batch for part in parts)
    for seed in args.seeds:
        rng, start = np.random.default_rng(seed), time.process_time()
        model = LatentFlowModel(rows.space, seed=seed, device="cpu")
        model.learn([Source(rows, 1.0, own=True)], rng)
        learned = time.process_time()
        samples = model.generate(SAMPLES, rng)
        seconds = f"learn {learned - start:.0f}, generate {time.process_time() - learned:.0f}"
        if args.picture:
            save_picture(samples, args.picture)
        score, auc = accuracy(samples, scored, rng), nearest_auc(samples, rows, scored, rng)
        print(f"seed {seed}: accuracy {score:.1f} %, AUC {auc:.3f}, CPU seconds: {seconds}", flush=True)


if __name__ == "__main__":
    with limited_threads(1):
        main()
