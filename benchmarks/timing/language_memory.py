"""The estimated and the measured peak memory of a language model that learns and generates on the CPU.

    python benchmarks/timing/language_memory.py EleutherAI/pythia-14m distilbert/distilgpt2

Each model is measured in a new process, with all weights and with LoRA adapters. It makes two moves of one gradient
step on the 16 longest texts, generates 100 texts, scores some, and returns its state. Linux only.

On short texts, training distilgpt2 needs 4.3 GB, or 2.1 GB with `lora: 8`.
"""

import argparse
import multiprocessing
import resource
from concurrent.futures import ProcessPoolExecutor

import numpy as np


def measure(name: str, lora: int | None, length: int) -> str:
    """Returns a line of the table for one model."""
    from nashgossip.agents import Source
    from nashgossip.agents.models.neural import LanguageModel
    from nashgossip.games import Space
    from nashgossip.games.data.sets.python_texts import load_python_texts

    batch = load_python_texts(length=length).batch
    batch = batch.restrict(Space((batch.space["text"],)))
    model = LanguageModel(batch.space, model=name, lora=lora, steps=1, batch=16, rate=2e-5, device="cpu")
    tokens = np.array([len(text) for text in model._tokens.read(batch["text"])])
    batch, rng = batch.select(np.argsort(tokens)[-16:]), np.random.default_rng(0)
    for _ in range(2):
        model.learn([Source(batch, 1.0, own=True)], rng)
    model.generate(100, rng)
    model.log_density(batch)
    model.state()
    peak, estimate = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024, model._memory([batch])
    parts = ", ".join(f"{part} {amount / 1e9:.2f}" for part, amount in vars(estimate).items())
    return (
        f"{name}, lora {lora}, {tokens.max()} tokens: estimated {estimate.peak / 1e9:.2f} GB ({parts}), "
        f"measured {peak / 1e9:.2f} GB"
    )


def main() -> None:
    """Prints a line for each model, with full fine-tuning and with LoRA."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("models", nargs="+", help="names on the hub, or folders")
    parser.add_argument("--length", type=int, default=120, help="length of a text in bytes")
    asked = parser.parse_args()
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn"), max_tasks_per_child=1) as pool:
        for name in asked.models:
            for lora in (None, 8):
                print(pool.submit(measure, name, lora, asked.length).result(), flush=True)


if __name__ == "__main__":
    main()
