"""The generation of texts by `generate` of the transformers library."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, final

import numpy as np
import torch
from torch import Tensor
from torch.nn.utils.rnn import pad_sequence

from .....games.metadata.texts import decode_texts
from .....topology import require_name
from ...seeding import seeded_globals
from .language_tokens import Tokenizer

_RESERVED = {
    "max_length",
    "max_time",
    "num_return_sequences",
    "return_dict_in_generate",
    "eos_token_id",
    "pad_token_id",
}
"""The options that would make a message depend on the clock or on padding, or change its form or its end token."""

type _Processor = Callable[[Tensor, Tensor], Tensor]
"""A function that changes the logits of the next token, given the preceding tokens and these logits."""


@final
class Decoder:
    """Continues prompts with a causal language model. Call `configure` first.

    It removes all settings but the end tokens from the network's own `generation_config`.

    Arguments:
        prompts: the texts to continue.
        public: whether a text begins with its prompt.
    """

    def __init__(self, network: Any, tokens: Tokenizer, prompts: Sequence[str], *, public: bool) -> None:
        from transformers import GenerationConfig

        if not isinstance(prompts, list | tuple) or not prompts or not all(isinstance(one, str) for one in prompts):
            raise ValueError("prompts must be a list of at least one string")
        self._network, self._tokens, self._public = network, tokens, public
        rows = [torch.tensor([tokens.start, *tokens.read_prompt(prompt)]) for prompt in prompts]
        self._prompts = pad_sequence(rows, batch_first=True, padding_value=-1, padding_side="left")
        self._ends = _end_tokens(network, tokens)
        for part in network.modules():  # Adapters wrap the module that generates.
            if hasattr(part, "generation_config"):
                part.generation_config = GenerationConfig(eos_token_id=self._ends, pad_token_id=tokens.end)

    def configure(self, options: Mapping[str, Any], length: int, context: int, *, cumulative: bool) -> None:
        """Sets the options and tries them, because most values are only checked in use.

        Arguments:
            options: the arguments of `transformers.GenerationConfig`. None stands for the default.
            length: the number of bytes in a row.
            context: the largest number of tokens that the network reads.
            cumulative: whether `_choose_token` samples. The options must then be `temperature` and `top_p`.

        Raises:
            ValueError: an option is unknown or invalid, or the tokens do not fit into the context.
        """
        import transformers

        for name in options:
            require_name("option of generation", name, sorted(vars(transformers.GenerationConfig()).keys() - _RESERVED))
        room = context - self._prompts.shape[1]
        settings = {name: value for name, value in options.items() if value is not None}
        settings.setdefault("max_new_tokens", min(length, room))
        settings.setdefault("do_sample", settings.get("num_beams", 1) == 1 and not cumulative)
        if settings["do_sample"]:
            settings.setdefault("top_k", 0)  # transformers would keep only 50 tokens.
        if self._network.config.model_type == "rwkv":
            settings["use_cache"] = False  # Its cache mixes the texts of a batch.
        stops = settings.pop("stop_strings", ())  # transformers would need one of its own tokenizers.
        self._stops = [stops] if isinstance(stops, str) else stops
        self._cumulative = {name: settings.pop(name) for name in ("temperature", "top_p") if cumulative}
        self._processors: list[_Processor] = [self._within_vocabulary]
        try:
            if room < max(1, settings["max_new_tokens"]):
                raise ValueError(f"after the longest prompt, the model's context has room for {room} new tokens")
            for name, penalty in (
                ("repetition_penalty", transformers.RepetitionPenaltyLogitsProcessor),
                ("no_repeat_ngram_size", transformers.NoRepeatNGramLogitsProcessor),
            ):
                if value := settings.pop(name, None):
                    self._processors.append(partial(self._sparing_start, penalty(value)))
            self._config: Any = transformers.GenerationConfig(**settings)
            self._config.validate(strict=True)
            self.draw(1, chunk=1, length=0, seed=0)
        except Exception as error:
            raise ValueError(f"transformers cannot generate with {options}: {error}") from error

    def draw(self, n: int, chunk: int, length: int, seed: int) -> list[list[int]]:
        """Returns the tokens of n texts, each of which ends once its continuation has `length` bytes.

        A text also ends at an end token, after a stop string, at `max_new_tokens`, or when the context is full.
        """
        width = self._prompts.shape[1]
        texts = []
        with seeded_globals(seed):  # `generate` takes no generator.
            order = np.resize(np.random.default_rng(seed).permutation(len(self._prompts)), n)
            for given in torch.split(self._prompts[order].to(self._network.device), chunk):
                for row in self._continued(given, length):
                    end = next((k for k in range(width, len(row)) if row[k] in self._ends), None)
                    texts.append(row[row.count(-1) + 1 if self._public else width : end])
        return texts

    def _continued(self, given: Tensor, length: int) -> list[list[int]]:
        """Returns the rows of padded prompts with their continuations.

        `generate` computes finished texts until the last one ends. With the cumulative sampler, it is therefore stopped
        when half of them have ended, and called again for the others.
        """
        n, width = given.shape

        def is_complete(ids: Tensor) -> Tensor:
            new = ids[:, width:].cpu()
            complete: Tensor = torch.isin(new, torch.tensor(self._ends)).any(1) | (
                self._tokens.sizes[new].sum(1) >= length
            )
            if self._stops:
                texts = decode_texts(self._tokens.write(new.tolist(), length))
                complete |= torch.tensor([any(stop in text for stop in self._stops) for text in texts])
            complete |= new.shape[1] >= self._config.max_new_tokens
            return complete.to(ids.device)

        def should_stop(ids: Tensor, _: Tensor) -> Tensor:
            complete = is_complete(ids)
            return complete | (2 * complete.sum() >= len(ids)) if self._cumulative else complete

        texts: dict[int, list[int]] = {}
        rows = torch.arange(n, device=given.device)
        while len(rows):
            choice = [partial(_choose_token, rows, n, **self._cumulative)] if self._cumulative else []
            output = self._network.generate(
                input_ids=given.where(given >= 0, self._tokens.start),
                attention_mask=(given >= 0).long(),
                generation_config=self._config,
                logits_processor=[*self._processors, *choice],
                stopping_criteria=[should_stop],
            )
            output[:, : given.shape[1]] = given
            texts.update(zip(rows.tolist(), output.tolist(), strict=True))
            if not self._cumulative:
                break
            is_open = ~is_complete(output)
            given = output[is_open]
            rows = rows[is_open]
        return list(texts.values())

    def _within_vocabulary(self, _: Tensor, logits: Tensor) -> Tensor:
        logits[:, self._tokens.size :] = -torch.inf
        return logits

    def _sparing_start(self, penalty: _Processor, ids: Tensor, logits: Tensor) -> Tensor:
        """Applies a penalty on repetitions, but does not count the leading start token, which is often the end too."""
        start = self._tokens.start
        is_start = ids == start
        is_in_text = is_start.sum(1) > is_start.cumprod(1).sum(1)
        penalised = penalty(ids, logits)
        penalised[:, start] = penalised[:, start].where(is_in_text, logits[:, start])
        return penalised


def _choose_token(rows: Tensor, n: int, ids: Any, logits: Any, *, temperature: float, top_p: float) -> Tensor:
    """Samples a token for each row by inverting the CDF, and gives it an infinite logit for greedy decoding.

    The sampler of transformers draws a random number for each token of the vocabulary, which can take longer than the
    network. The CDF is in float64, so that rare tokens are not rounded away. `rows` has the indices of the unfinished
    texts among all n.
    """
    from transformers import TopPLogitsWarper

    logits /= temperature
    if top_p != 1:
        logits = TopPLogitsWarper(top_p)(ids, logits)
    ends = logits.softmax(1).cumsum(1, dtype=torch.float64)
    levels = torch.rand((n, 1), dtype=torch.float64, device=logits.device)[rows] * ends[:, -1:]
    chosen: Tensor = logits.scatter_(1, torch.searchsorted(ends, levels, right=True), torch.inf)
    return chosen


def _end_tokens(network: Any, tokens: Tokenizer) -> list[int]:
    """Returns the end tokens of the tokenizer and of the model.

    A new model lists the end of another tokenizer, which may be a part of a text in this one.
    """
    listed = np.ravel(network.generation_config.eos_token_id or ()).tolist()
    fitting = [end for end in listed if 0 <= end < tokens.size and (tokens.end in listed or tokens.sizes[end] == 0)]
    return sorted({tokens.end, *fitting})
