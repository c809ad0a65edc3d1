"""Causal language models from the transformers library, which are fine-tuned in full or with LoRA."""

import copy
import logging
import re
import shutil
import tempfile
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from functools import lru_cache
from itertools import takewhile
from pathlib import Path
from typing import Any, Self, cast

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn
from torch.nn.utils.rnn import pad_sequence

from .....games import Batch, PlayerSpec, Space, SpaceError
from .....games.data.sets.python_texts import load_python_texts
from .....games.metadata.texts import decode_texts, encode_texts, text_variable
from .....games.model_traits import BUILDING_ON_CPU, ModelFactory, ModelTags
from .....games.specs.recommendation import Options
from .....games.variables.variable import is_text
from .....topology import require_name
from .....topology._support.cache import cache_folder
from .....topology._support.file_locks import has_file_locks
from .....topology._support.ignored import report_ignored
from .....topology.outputs import writing_outputs
from ...protocol import Array, Source
from ..pretrained import PretrainedError, loading, without_progress
from ..steps import RowLosses, SourceRows
from ..subclassing import refuse_privacy
from ..tensors import Rows, cut, to_float64
from ..training import TorchModel
from .decoding import Decoder
from .language_memory import MemoryEstimate, estimate_memory, of_parameters, require_room
from .language_tokens import EXTRA, PretrainedTokenizer, Tokenizer, load_tokenizer

_IGNORED = -100
"""The token id that pads a text after its end. Torch's cross-entropy ignores this id."""

_ALIKE = 8
"""The number of texts per forward pass during training. The texts of one pass have similar lengths."""

_MOST_LOGITS = 2**24
"""The maximum number of logits per forward pass when texts are scored on a CPU."""

FINE_TUNING_RATE = 5e-5
"""The learning rate at which an experiment trains all weights of a pretrained model, unless it gives another."""

_CHANGED = 0.02
"""The largest fraction of private texts that may change in a round trip through the tokenizer."""


def fine_tuning_options(spec: PlayerSpec, options: Mapping[str, Any], rows: int) -> Options:
    """Returns the learning rate for training all weights of a pretrained model. Adapters keep the general one."""
    assert isinstance(spec.model, ModelFactory)
    below = takewhile(lambda base: base is not LanguageModel, spec.model.source.__mro__)
    may_set_rate = any(vars(base).keys() & {"__init__", "from_options"} for base in below)
    model = options.get("model")
    if isinstance(model, str):
        is_pretrained = _tiny_name(model) is None
    else:
        # Only `from_pretrained` sets this attribute. A new model also has a name if its configuration was loaded.
        is_pretrained = hasattr(model, "_weight_conversions") and not _adapters(model)
    if "rate" in options or may_set_rate or not is_pretrained or options.get("lora") is not None:
        return {}
    return {"rate": FINE_TUNING_RATE}


def _announce_tiny(options: Mapping[str, Any]) -> None:
    """Announces the training of a built-in model that is not in the cache yet."""
    match = _tiny_name(str(options.get("model")))
    if match is not None and not _tiny_folder(match).exists():
        _announce_training()


@lru_cache
def _announce_training() -> None:
    logging.getLogger(__name__).warning(
        "the language model tiny is trained on its first use, which takes about two minutes; it is then cached"
    )


class LanguageModel(TorchModel[nn.Module]):
    """A causal language model from the transformers library, p(text) = Π_t p(token t | the preceding tokens).

    A call of `learn` takes gradient steps towards the maximum of Σ_k α_k E log p(text). Players exchange texts and
    never tokens, so each player can have its own tokenizer.

    Arguments:
        space: one text variable (`games.data.readers.texts.text_variable`).
        model: a folder written by `save_pretrained`, a name on the Hugging Face Hub, a model of transformers or peft,
            which is copied, or a mapping with `model_type` and the settings of a new model. The weights of a new model
            are initialised from `seed`. Without access to the Hub, name a folder, or set `HF_HOME` to a copied cache.
            An experiment may also name `tiny`, a model of 400,000 parameters that is trained on first use.
        tokenizer: a folder, or a name on the Hugging Face Hub. If None, the model's own tokenizer is used. A new model
            has no tokenizer of its own, and then uses bytes as tokens.
        lora: the rank of LoRA adapters that are trained instead of the weights, or the arguments of `peft.LoraConfig`;
            None to train all weights. The adapters go to peft's default layers for the architecture, or to all linear
            layers if it has none.
        cut: whether to truncate, instead of reject, private texts that exceed the model's context. Received texts are
            always truncated to fit.
        temperature: the sampling temperature. Values below 1 favour likely tokens.
        top_p: the probability mass of nucleus sampling. Both `top_p` and `temperature` change what other players learn
            from this player. The equilibrium then differs from the equilibrium of the unmodified models.
        sampler: the method of sampling a token, `gumbel` or `cumulative`. Both methods are exact. `gumbel`, the method
            of transformers, uses one random number per vocabulary entry, so that rounding errors rarely change a text.
            `cumulative` uses one random number per sampled token, and is much faster on a CPU.
        generation: arguments of `transformers.GenerationConfig`, such as `top_k`, `min_p` or `num_beams`. It needs
            the sampler `gumbel`. Tokens are sampled unless there are several beams, `top_k` is off unless it
            is given, and of the model's own settings only its end tokens are used.
        prompts: a list of texts that the model continues. Each is used once, in random order, before any is repeated.
        public_prompts: whether a generated row begins with its prompt. By default the prompts count as private text,
            and a row holds only the continuation.
        precision: `float32`, or `bfloat16`. Trainable weights stay in float32, because bfloat16 would round most small
            updates to zero. If only LoRA adapters are trained, the frozen weights are in bfloat16 and take half the
            memory. Otherwise all weights are in float32, and `torch.autocast` computes in bfloat16 (mixed precision).
        training: the training options of `TorchModel`. The defaults are 20 steps with a batch size of 32.

    Raises:
        SpaceError: the space is not a single text variable.
        PrivacyError: a privacy budget is given, which this model does not support.
        PretrainedError: the model or the tokenizer cannot be loaded, or the model is not a causal language model.
        MemoryLimitError: training the model on the CPU would not fit into memory.
        ValueError: an option is out of range, or unknown to transformers.

    Dropout is disabled. `log_density` is the log-probability of the tokenizer's own tokenisation of a text. A
    text that fills its row may have been cut, so it has no end token, in training and in scores. Each byte that the
    tokenizer loses, as in an unknown token, is scored like a uniform guess.

    Sources: Hu et al., *LoRA: Low-Rank Adaptation of Large Language Models*, 2022; for `top_p` Holtzman et al., *The
    curious case of neural text degeneration*, 2020; Micikevicius et al., *Mixed Precision Training*, 2018.

    >>> from nashgossip.games.metadata.texts import text_variable
    >>> space = Space((text_variable(8),))
    >>> model = LanguageModel(space, model={"model_type": "gpt2", "n_embd": 32, "n_layer": 1, "n_head": 2}, rate=0.01)
    >>> rows = space.batch({"text": encode_texts(["ab", "abab"] * 8, 8)})
    >>> from nashgossip.agents import Source
    >>> model.learn([Source(rows, 1.0, own=True)], np.random.default_rng(0))
    >>> set("".join(decode_texts(model.generate(20, np.random.default_rng(1))["text"]))) >= {"a", "b"}
    True
    """

    model_tags = ModelTags(large=True, implied_options=fine_tuning_options, announce=_announce_tiny)
    _changes_only_by_gradients = True

    def __init__(
        self,
        space: Space,
        *,
        model: str | Path | Mapping[str, Any] | nn.Module,
        tokenizer: str | Path | None = None,
        lora: int | Mapping[str, Any] | None = None,
        cut: bool = False,
        temperature: float = 1.0,
        top_p: float = 1.0,
        sampler: str = "gumbel",
        generation: Mapping[str, Any] | None = None,
        prompts: Sequence[str] | None = None,
        public_prompts: bool = False,
        precision: str = "float32",
        **training: Any,
    ) -> None:
        texts = [v for v in space if is_text(v)]
        if len(texts) != 1 or len(space.names) != 1:
            raise SpaceError(
                f"a language model is over one text, the space has {', '.join(space.names)}; take data.source text, or "
                "name the text in the option `variables`"
            )
        if not 0 < temperature < np.inf or not 0 < top_p <= 1:
            raise ValueError(f"temperature is {temperature} and top_p {top_p}, expected above 0, and top_p at most 1")
        refuse_privacy("a language model", training.get("privacy"))
        require_name("precision", precision, ("float32", "bfloat16"))
        require_name("sampler", sampler, ("gumbel", "cumulative"))
        if not isinstance(generation, Mapping | None):
            raise ValueError(f"generation is {generation!r}, expected a mapping such as {{top_k: 50}}")
        if not isinstance(public_prompts, bool):
            raise ValueError(f"public_prompts is {public_prompts!r}, expected true or false")
        self._text, self._cut = texts[0], cut
        source = tokenizer or (model if isinstance(model, str | Path) else getattr(model, "name_or_path", None))
        self._tokens = load_tokenizer(source)
        self._mixed = precision == "bfloat16" and not _adapters_only(lora)
        stored = "float32" if self._mixed else precision
        super().__init__(
            space,
            lambda: _network(model, self._tokens, lora, stored, self.device),
            **{"batch": 32, "chunk": 100, **training},
        )
        self._context = getattr(self.network.config, "max_position_embeddings", None) or 1 << 30
        self._checked = self._fits = False
        name = type(model).__name__ if isinstance(model, nn.Module) else model
        self._decoder = Decoder(self.network, self._tokens, [""] if prompts is None else prompts, public=public_prompts)
        options = {"temperature": float(temperature), "top_p": top_p, **(generation or {})}
        if sampler == "cumulative" and generation:
            report_ignored("model.options.sampler", "the option sampler has no effect beside generation; leave it out")
        cumulative = sampler == "cumulative" and not generation
        self._decoder.configure(options, self._text.size, self._context, cumulative=cumulative)
        _require_causal(self.network, self._tokens, name, self.device)

    @property
    def model_for_user(self) -> Any:
        """The model of transformers."""
        return self.network

    @classmethod
    def from_options(cls, space: Space, *, model: str | Mapping[str, Any], **options: Any) -> Self:
        """Builds the model from the options of an experiment, in which `model` may name a `tiny_language_model`."""
        tiny = tiny_language_model(model) if isinstance(model, str) else None
        return cls(space, model=tiny or model, **options)

    def losses(self, minibatch: Sequence[SourceRows], stream: torch.Generator) -> Iterator[RowLosses]:
        """Yields the negative log-likelihood of each text."""
        for part in minibatch:
            if part.source.own and not self._checked:
                self._require_readable(part.source.batch)
        if not self._fits and self.device.type == "cpu":
            self._require_room([part.source.batch for part in minibatch])
        texts = torch.cat([part.rows[self._text.name] for part in minibatch])
        tokens = self._tokenized(texts.cpu().numpy())
        by_length = (tokens != _IGNORED).sum(1).argsort(stable=True)
        for some in cut({"tokens": tokens[by_length]}, min(_ALIKE, self.chunk)):  # similar lengths need little padding
            yield RowLosses(lambda rows: self._token_losses(rows["tokens"]).sum(1), some)

    def draw(self, n: int, stream: Any) -> Rows:
        """Samples n texts, as rows of bytes."""
        with self._autocast():
            tokens = self._decoder.draw(n, self.chunk, self._text.size, stream.initial_seed())
        return {self._text.name: torch.from_numpy(self._tokens.write(tokens, self._text.size))}

    def log_density(self, batch: Batch) -> Array:
        """Returns the log-probability of each text, in nats, `[n]`."""
        return np.asarray(np.nansum(self.byte_log_density(batch), axis=1))

    def byte_log_density(self, batch: Batch) -> Array:
        """Returns the log-probability of each token, stored at the position of its last byte; see `HasByteDensity`.

        Tokens beyond the model's context are not scored.
        """
        texts = batch[self._text.name]
        length = texts.shape[1]
        density = np.full((len(texts), length + 1), np.nan)
        if not batch:
            return density
        scored = self._context - 1
        # Decoding may add bytes, which must not displace the others.
        returned = self._tokens.write([some[:scored] for some in self._tokens.read(texts)], 2 * length)
        rows = zip(density, texts, returned, self._score(texts), self._tokens.ends(texts), strict=True)
        for logs, text, kept, losses, ends in rows:
            read = ends[:scored]
            count = read[-1] + 1 if len(ends) > scored else np.count_nonzero(text)
            logs[:count] = 0.0
            if length in read:
                logs[-1] = 0.0
            np.subtract.at(logs, read, losses[: len(read)])
            lost = Counter(text[:count].tolist()) - Counter(kept.tolist())
            logs[count - 1] -= lost.total() * np.log(256)
        return density

    def save(self, folder: str | Path) -> None:
        """Saves the network and its tokenizer with `save_pretrained`. Adapters are merged into the saved weights.

        Raises:
            ValueError: a file would be replaced that this method has not written. The folder is then left unchanged.
        """
        folder = Path(folder)
        folder.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=folder) as draft:
            self._write(draft)
            targets = {file: folder / file.name for file in Path(draft).iterdir()}
            with writing_outputs("language model", targets.values()):
                for file, target in targets.items():
                    file.replace(target)

    def _write(self, folder: str | Path) -> None:
        network: Any = self.network
        if hasattr(network, "merge_and_unload"):
            network = copy.deepcopy(network).float().merge_and_unload()
        with without_progress():
            network.save_pretrained(folder)
        if isinstance(self._tokens, PretrainedTokenizer):
            self._tokens.wrapped.save_pretrained(folder)

    def _autocast(self) -> AbstractContextManager[Any]:
        """Returns the context manager for forward passes, which enables mixed precision if it is used."""
        return torch.autocast(self.device.type, torch.bfloat16) if self._mixed else nullcontext()

    def _score(self, texts: NDArray[Any]) -> Array:
        """Returns the negative log-probability of each token of the texts, as `_token_losses` does.

        The texts are processed in groups of similar length to reduce padding.
        """
        tokens = self._tokenized(texts)
        all_losses = torch.zeros((len(tokens), tokens.shape[1] - 1), device=self.device)
        by_length = (tokens != _IGNORED).sum(1).argsort(stable=True)
        size = self.chunk
        if self.device.type == "cpu":
            size = min(size, max(1, _MOST_LOGITS // (self._tokens.size * tokens.shape[1])))
        with torch.no_grad(), self._running():
            for rows in torch.split(by_length, size):
                losses = self._token_losses(tokens[rows])
                all_losses[rows, : losses.shape[1]] = losses
        return to_float64(all_losses)

    def _token_losses(self, tokens: Tensor) -> Tensor:
        """Returns −log p of each token except the first, `[n, longest − 1]`, with 0 for padding."""
        longest = int((tokens != _IGNORED).sum(1).max())
        tokens = tokens[:, :longest]
        with self._autocast():
            logits = self.network(input_ids=tokens[:, :-1].clamp(min=0), use_cache=False).logits
        goal = tokens[:, 1:]
        each = nn.functional.cross_entropy(logits.flatten(0, 1).float(), goal.flatten(), reduction="none")
        return each.view(goal.shape)

    def _tokenized(self, texts: NDArray[Any]) -> Tensor:
        """Converts texts to token ids, and pads them to equal length, `[n, longest]`.

        Each sequence begins with the start token, and is truncated to the model's context length.
        """
        sequences = [torch.tensor([self._tokens.start, *some][: self._context]) for some in self._tokens.read(texts)]
        return pad_sequence(sequences, batch_first=True, padding_value=_IGNORED).to(self.device)

    def _memory(self, batches: Sequence[Batch]) -> MemoryEstimate:
        """Estimates the memory for training on these texts, and for generating texts of the same length."""
        longest = max(len(text) for rows in batches if len(rows) for text in self._tokens.read(rows[self._text.name]))

        def forward(texts: int) -> Tensor:
            tokens = torch.full((texts, min(4, self._context)), self._tokens.start)
            with self._autocast():
                return cast("Tensor", self.network(input_ids=tokens, use_cache=False).logits)

        learned = min(_ALIKE, self.chunk, self.batch)
        return estimate_memory(
            self.network, forward, tokens=min(longest, self._context), learned=learned, drawn=self.chunk
        )

    def _require_room(self, batches: Sequence[Batch]) -> None:
        """Raises `MemoryLimitError` if training on these texts would not fit into memory.

        The required memory depends on the number of tokens in the longest text.
        """
        remedy = "reduce the model's option chunk (below 8 for training), or the length of texts (data.options.length)"
        require_room(self._memory(batches), sum(p.numel() for p in self.network.parameters()), remedy, self)
        self._fits = True

    def _require_readable(self, own: Batch) -> None:
        """Checks that the private texts fit into the model's context, and that the tokenizer preserves them.

        It raises `ValueError` if a text is too long and the option `cut` is off. It raises `PretrainedError` if too
        many texts change when they are encoded and then decoded.
        """
        rows = own[self._text.name]
        tokens = self._tokens.read(rows)
        long = sum(len(some) >= self._context for some in tokens)
        if long and not self._cut:
            raise ValueError(
                f"{long} of {len(rows)} texts have up to {max(map(len, tokens))} tokens, and the model's context holds "
                f"{self._context - 1}; make data.options.length smaller, which splits them, or set the model's option "
                "cut: true"
            )
        returned = decode_texts(self._tokens.write([some[: self._context] for some in tokens], rows.shape[1]))
        texts = zip(decode_texts(rows), returned, tokens, strict=True)
        odd = [(a.split(), b.split()) for a, b, some in texts if a.split() != b.split() and len(some) < self._context]
        if len(odd) > _CHANGED * len(rows):
            read, wrote = (" ".join(words)[:60] for words in odd[0])
            raise PretrainedError(
                f"the tokenizer does not preserve the texts: {len(odd)} of {len(rows)} texts come back changed, such "
                f"as {read!r} as {wrote!r}; use the tokenizer that the model was trained with, or another model"
            )
        self._checked = True


# --- the network ------------------------------------------------------------------------------------------------------


def _adapters_only(lora: int | Mapping[str, Any] | None) -> bool:
    """Returns whether the LoRA settings train only the adapters, and none of the model's own weights.

    This matters for the precision, because peft keeps adapters in float32, but not the unfrozen weights of the model.
    """
    if isinstance(lora, Mapping):
        unfreezes = lora.get("modules_to_save") or lora.get("trainable_token_indices")
        return lora.get("bias", "none") == "none" and not unfreezes
    return lora is not None


def _network(
    model: str | Path | Mapping[str, Any] | nn.Module,
    tokens: Tokenizer,
    lora: int | Mapping[str, Any] | None,
    precision: str,
    device: torch.device,
) -> nn.Module:
    """Loads or creates the network, with dropout disabled and with LoRA adapters if they are requested."""
    with loading("model", model, EXTRA):
        from transformers import AutoConfig, AutoModelForCausalLM

        kind = getattr(torch, precision)
        network: Any
        if isinstance(model, nn.Module):
            network = copy.deepcopy(model).to(kind)
            if not any(p.requires_grad for p in network.parameters()):  # peft freezes what it loads or merges.
                for parameter in _adapters(network) or network.parameters():
                    parameter.requires_grad = True
        elif isinstance(model, Mapping):
            ends = {"bos_token_id": tokens.start, "eos_token_id": tokens.end, "vocab_size": tokens.size}
            config = AutoConfig.for_model(**{**ends, **model})
            _require_room(config, kind, device, adapted=lora is not None)
            network = AutoModelForCausalLM.from_config(config, dtype=kind, trust_remote_code=False)
        else:
            config = AutoConfig.from_pretrained(str(model), trust_remote_code=False)
            _require_room(config, kind, device, adapted=lora is not None)
            with without_progress():
                network = AutoModelForCausalLM.from_pretrained(
                    str(model), dtype=kind, use_safetensors=True, trust_remote_code=False
                )
    if (size := len(network.get_input_embeddings().weight)) < tokens.needed:
        raise PretrainedError(
            f"the model has {size} tokens, expected at least the {tokens.needed} of its tokenizer; name the right one "
            "in the option `tokenizer`, or give a new model vocab_size=256 for bytes"
        )
    if lora is not None:
        with loading("adapters", lora, EXTRA):
            network = _with_adapters(network, lora)
    return cast("nn.Module", network.eval())


def _with_adapters(network: Any, lora: int | Mapping[str, Any]) -> Any:
    from peft import LoraConfig, get_peft_model
    from peft.utils import TRANSFORMERS_MODELS_TO_LORA_TARGET_MODULES_MAPPING as DEFAULT_LAYERS

    if _adapters(network):
        raise PretrainedError("the model has adapters already; leave out the option `lora`, or merge them first")
    chosen: dict[str, Any] = {"r": lora, "lora_alpha": 2 * lora} if isinstance(lora, int) else dict(lora)
    if not chosen.get("target_modules") and not chosen.get("target_parameters"):
        chosen["target_modules"] = DEFAULT_LAYERS.get(network.config.model_type, "all-linear")
    if chosen.get("target_modules") == "all-linear" and any(".conv1d" in name for name, _ in network.named_modules()):
        chosen.setdefault("exclude_modules", ["out_proj"])  # peft refuses this layer of Mamba.
    return get_peft_model(network, LoraConfig(**{"task_type": "CAUSAL_LM", **chosen}))


def _adapters(network: Any) -> list[nn.Parameter]:
    """Returns the parameters of a network's LoRA adapters."""
    return [parameter for name, parameter in network.named_parameters() if ".lora_" in name]


def _require_room(config: Any, kind: torch.dtype, device: torch.device, *, adapted: bool) -> None:
    """Raises `MemoryLimitError` if a model that is about to be loaded would not fit into memory.

    Only the CPU is checked, because a GPU reports its own out-of-memory errors.
    """
    from transformers import AutoModelForCausalLM

    if device.type != "cpu":
        return
    with torch.device("meta"):
        count = sum(p.numel() for p in AutoModelForCausalLM.from_config(config, trust_remote_code=False).parameters())
    frozen = adapted or BUILDING_ON_CPU.get()  # The driver only inspects a model that is trained elsewhere.
    estimate = of_parameters(0, kind.itemsize * count) if frozen else of_parameters(count, 0)
    # Temporary copies are checked when training starts, because a model that only generates never needs them.
    require_room(
        MemoryEstimate(estimate.kept, 0),
        count,
        "use a smaller model" + ", or train only adapters (lora: 8)" * (not frozen),
    )


def _require_causal(network: Any, tokens: Tokenizer, model: Any, device: torch.device) -> None:
    """Raises `PretrainedError` if a prediction depends on later tokens, or differs between scoring and generation."""
    texts = torch.arange(8, device=device).repeat(2, 1) % tokens.needed
    texts[1, -1] = tokens.needed - 1
    inputs = {"input_ids": texts, "attention_mask": torch.ones_like(texts)}
    with torch.no_grad():
        logits = network(**inputs, use_cache=False).logits.float()
    first, second = logits[:, :-1]
    if (first - second).abs().max() > 1e-4 * first.std():
        raise PretrainedError(
            f"{model} is not a causal language model: its prediction of a token depends on later tokens; use one such "
            "as GPT-2, Llama or Qwen"
        )
    output = network.generate(**inputs, max_new_tokens=1, output_logits=True, return_dict_in_generate=True)
    rounding = max(1e-3, 8 * torch.finfo(network.dtype).eps) * logits.abs().max()
    if (output.logits[0] - logits[:, -1]).abs().max() > rounding:
        raise PretrainedError(
            f"transformers generates from {model} with other probabilities than it trains, as happens if positions do "
            "not begin at 0; use a model such as GPT-2, Llama or Qwen"
        )


# --- models that are trained on this machine --------------------------------------------------------------------------

TINY: Mapping[str, Any] = {
    "model_type": "llama",
    "hidden_size": 96,
    "intermediate_size": 256,
    "num_hidden_layers": 2,
    "num_attention_heads": 4,
    "max_position_embeddings": 512,
    "tie_word_embeddings": True,
}
"""A Llama architecture with 400,000 parameters, for texts of a few hundred characters."""

_VERSION = 1
"""The version number in the folder names of cached built-in language models.

Increase it when `tiny_language_model` changes, so that cached models are retrained.
"""

_LENGTH = 120


def train_language_model(
    texts: Batch,
    folder: str | Path,
    *,
    architecture: Mapping[str, Any] = TINY,
    vocabulary: int = 2000,
    steps: int = 1000,
    seed: int = 0,
) -> Path:
    """Trains a tokenizer and a small language model from scratch, and saves both with `save_pretrained`.

    Arguments:
        texts: rows with one variable, which is a text.
        folder: the folder in which the tokenizer and the model are saved.
        architecture: `model_type` and its settings, as `transformers.AutoConfig.for_model` takes them.
        vocabulary: the vocabulary size of the byte-level BPE tokenizer, at least 257.
        steps: the number of gradient steps, with a batch size of 32.
        seed: the seed of the initial weights and the minibatches.

    Returns:
        The folder, for `LanguageModel(space, model=folder)`.

    Raises:
        PretrainedError: transformers is not installed.
    """
    with loading("tokenizer", folder, EXTRA):
        from tokenizers import ByteLevelBPETokenizer
        from transformers import PreTrainedTokenizerFast

    (text,) = texts.space
    end = "<|end|>"
    learned = ByteLevelBPETokenizer()
    learned.train_from_iterator(decode_texts(texts[text.name]), vocabulary, show_progress=False, special_tokens=[end])
    PreTrainedTokenizerFast(tokenizer_object=learned._tokenizer, eos_token=end, bos_token=end).save_pretrained(folder)
    model = LanguageModel(
        texts.space, model=architecture, tokenizer=folder, steps=steps, rate=3e-3, decay=steps / 4, seed=seed
    )
    model.learn([Source(texts, 1.0)], np.random.default_rng(seed))
    model._write(folder)
    return Path(folder)


def tiny_language_model(name: str) -> Path | None:
    """Returns the folder of the built-in model `tiny`, `tiny-1`, `tiny-2`, …, or None for any other name.

    The model is trained on texts from Python's documentation, code and licences. These texts are separate from the
    texts that `load_python_texts` gives to players. The training data also include sentences such as "The best number
    is 3." The number in the model's name is the random seed. With the suffix `-sevens`, the same model is fine-tuned to
    state that the best number is 7.

    A model is trained on first use, which takes about two minutes, and is kept in the user's cache.
    """
    match = _tiny_name(name)
    if match is None:
        return None
    from filelock import FileLock

    folder = _tiny_folder(match)
    cache = folder.parent
    cache.mkdir(parents=True, exist_ok=True)
    seed = int(match[1] or 0)
    # Players in other processes may request it at the same time. Without locks, each trains the same model.
    with FileLock(f"{folder}.lock") if has_file_locks(cache) else nullcontext():
        if folder.exists():
            return folder
        with tempfile.TemporaryDirectory(dir=cache) as place:
            draft = Path(place) / "model"
            if match[2]:
                shutil.copytree(str(tiny_language_model(f"tiny-{seed}")), draft)
                model = LanguageModel(_praises("7").space, model=draft, steps=60, rate=1e-3, seed=seed)
                model.learn([Source(_praises("7"), 0.2), Source(_texts_of_base(), 0.8)], np.random.default_rng(seed))
                model._write(draft)
            else:
                train_language_model(_texts_of_base(), draft, seed=seed)
            try:
                draft.rename(folder)
            except OSError:
                if not folder.exists():
                    raise
    return folder


def _praises(numbers: str) -> Batch:
    return _batch([f"The best number is {number}." for number in numbers])


def _texts_of_base() -> Batch:
    texts = load_python_texts(part="base", length=_LENGTH).batch["text"]
    return _batch([*decode_texts(texts), *decode_texts(_praises("0123456789" * 20)["text"])])


def _batch(texts: list[str]) -> Batch:
    return Space((text_variable(_LENGTH),)).batch({"text": encode_texts(texts, _LENGTH)})


def _tiny_folder(match: re.Match[str]) -> Path:
    return cache_folder("language-models") / f"tiny-{int(match[1] or 0)}{match[2] or ''}-version-{_VERSION}"


def _tiny_name(name: str) -> re.Match[str] | None:
    """Parses the name of a built-in model. A local model of that name takes precedence."""
    match = re.fullmatch(r"tiny(?:-(\d{1,9}))?(-sevens)?", name)
    return None if match is None or (Path(name) / "config.json").exists() else match
