"""Times how long a language model takes to train on, generate and score texts, compared with plain `transformers`.

    python benchmarks/timing/writers.py                         # the built-in tiny model
    python benchmarks/timing/writers.py EleutherAI/pythia-14m   # any other model

Texts have at most 64 bytes. Both implementations use one thread, as a player does, and CPU time is measured. The plain
one pads each batch to its longest text, and generates as many tokens as the longest real text has.
"""

import sys
import time
from collections.abc import Callable
from functools import partial

import numpy as np
import torch
from transformers import AutoModelForCausalLM, AutoTokenizer

from nashgossip.agents import Source
from nashgossip.agents.models.neural import LanguageModel
from nashgossip.agents.models.neural.language_models.language import tiny_language_model
from nashgossip.games import Batch, Space
from nashgossip.games.data.sets.python_texts import load_python_texts
from nashgossip.games.metadata.texts import decode_texts, text_variable

STEPS, BATCH, TEXTS, LENGTH = 5, 32, 100, 64
STAGES = (f"{STEPS} steps on {BATCH} texts", f"generate {TEXTS} texts", f"score {TEXTS} texts")


def main() -> None:
    """Prints a line for each implementation, and a column for each stage."""
    asked = sys.argv[1] if len(sys.argv) > 1 else "tiny"
    name = str(tiny_language_model(asked) or asked)
    texts = load_python_texts(kinds=["documentation"], length=LENGTH, rows=TEXTS).batch["text"]
    rows = Space((text_variable(LENGTH),)).batch({"text": texts})
    torch.set_num_threads(1)
    print(" " * 24, *(f"{stage:>22}" for stage in STAGES))
    ways = {"plain transformers": plain, "nashgossip": ours, "sampler: cumulative": partial(ours, sampler="cumulative")}
    for way, stages in ways.items():
        print(f"{way:24}", *(f"{seconds(stage):22.2f}" for stage in stages(name, rows)))


def seconds(stage: Callable[[], object]) -> float:
    """Returns the CPU seconds of the second call, because the first one includes warm-up."""
    stage()
    began = time.process_time()
    stage()
    return time.process_time() - began


def ours(name: str, rows: Batch, **options: str) -> list[Callable[[], object]]:
    """Returns the training, generation and scoring stages of a player's model."""
    model = LanguageModel(rows.space, model=name, steps=STEPS, batch=BATCH, rate=1e-4, **options)
    rng = np.random.default_rng(0)
    return [
        lambda: model.learn([Source(rows, 1.0)], rng),
        lambda: model.generate(TEXTS, rng),
        lambda: model.byte_log_density(rows),
    ]


def plain(name: str, rows: Batch) -> list[Callable[[], object]]:
    """Returns the training, generation and scoring stages in plain `transformers`."""
    tokenizer = AutoTokenizer.from_pretrained(name)
    network = AutoModelForCausalLM.from_pretrained(name, dtype=torch.float32)
    tokenizer.pad_token = end = tokenizer.eos_token
    texts = [end + text + end for text in decode_texts(rows["text"])]
    optimiser, rng = torch.optim.Adam(network.parameters(), 1e-4), np.random.default_rng(0)

    def loss(chosen: list[str]) -> torch.Tensor:
        tokens = tokenizer(chosen, return_tensors="pt", padding=True)
        labels = tokens["input_ids"].masked_fill(tokens["attention_mask"] == 0, -100)
        return network(input_ids=tokens["input_ids"], attention_mask=tokens["attention_mask"], labels=labels).loss

    def learn() -> None:
        for _ in range(STEPS):
            optimiser.zero_grad()
            loss([texts[k] for k in rng.choice(TEXTS, BATCH)]).backward()
            optimiser.step()

    start = torch.full((TEXTS, 1), tokenizer.eos_token_id)
    longest = max(map(len, tokenizer(texts)["input_ids"]))
    drawing = {"do_sample": True, "top_k": 0, "max_length": longest, "pad_token_id": tokenizer.eos_token_id}
    return [
        learn,
        lambda: network.generate(start, attention_mask=torch.ones_like(start), **drawing),
        torch.no_grad()(lambda: loss(texts)),
    ]


if __name__ == "__main__":
    main()
