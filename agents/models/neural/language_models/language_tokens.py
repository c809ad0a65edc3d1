"""The tokenizers of language models, which convert between rows of bytes and token ids."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, Protocol

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

from .....games.metadata.texts import decode_texts, encode_texts
from .....topology._support.json_text import load_json
from ..pretrained import PretrainedError, loading

EXTRA = "language-models"
"""The extra that installs transformers."""


class Tokenizer(Protocol):
    """A tokenizer, which converts between texts and token ids.

    Attributes:
        size: the number of tokens.
        needed: the number of tokens that a model must have. It may lack special tokens after these.
        sizes: the minimum number of bytes that each token decodes to, `[size]`. It is 0 for a special token.
    """

    start: int
    end: int
    size: int
    needed: int
    sizes: Tensor

    def read(self, rows: NDArray[Any]) -> list[list[int]]:
        """Encodes texts, given as rows of bytes `[n, length]`, into token ids. Cut texts get no end token."""

    def read_prompt(self, prompt: str) -> list[int]:
        """Encodes a prompt. Unlike in other texts, the name of a special token stands for that token."""

    def ends(self, rows: NDArray[Any]) -> list[list[int]]:
        """Returns, for each text, a list with the position in the text of each token's last byte.

        `rows` holds the texts as padded bytes, `[n, length]`. The end token is given the position `length`.
        """

    def write(self, tokens: Sequence[list[int]], length: int) -> NDArray[np.int32]:
        """Decodes token ids into texts, as rows of bytes `[n, length]`."""


def load_tokenizer(source: str | Path | None) -> Tokenizer:
    """Returns the tokenizer of a folder or a name on the hub. Without a source, tokens are bytes."""
    return PretrainedTokenizer(source) if source and not _is_byte_model(source) else ByteTokenizer()


class ByteTokenizer:
    """A byte-level tokenizer in which 0 is the start and end token. If a text fills its row, it has no end token."""

    start = end = 0
    size = needed = 256
    sizes = torch.ones(256, dtype=torch.int64)

    def read(self, rows: NDArray[Any]) -> list[list[int]]:
        counts = (rows != 0).sum(axis=1)
        return [row[: count + 1].tolist() for row, count in zip(rows, counts, strict=True)]

    def read_prompt(self, prompt: str) -> list[int]:
        return list(prompt.encode())

    def ends(self, rows: NDArray[Any]) -> list[list[int]]:
        length = rows.shape[1]
        counts = (rows != 0).sum(axis=1).tolist()
        return [[*range(count), *([length] if count < length else [])] for count in counts]

    def write(self, tokens: Sequence[list[int]], length: int) -> NDArray[np.int32]:
        rows = np.zeros((len(tokens), length), np.int32)
        for row, some in zip(rows, tokens, strict=True):
            raw = bytes(np.asarray(some, np.uint8)).partition(b"\0")[0][:length]
            row[: len(raw)] = np.frombuffer(raw, np.uint8)
        return rows


class PretrainedTokenizer:
    """A wrapper around a tokenizer from the transformers library."""

    def __init__(self, source: str | Path) -> None:
        with loading("tokenizer", source, EXTRA):
            from transformers import AutoTokenizer

            self.wrapped: Any = AutoTokenizer.from_pretrained(
                str(source), clean_up_tokenization_spaces=False, trust_remote_code=False
            )
        self.size = len(self.wrapped)
        written = self.wrapped.batch_decode([[k] for k in range(self.size)], skip_special_tokens=True)
        # A token may hold part of a character, which is decoded as �.
        self.sizes = torch.tensor([len(text.replace("�", "?").encode()) for text in written])
        if not self.sizes.any():  # transformers supplies an empty tokenizer if the files are missing.
            raise PretrainedError(f"{source} has no tokenizer; save it there, or name it in the option `tokenizer`")
        self.end = self.wrapped.eos_token_id
        if self.end is None:
            raise PretrainedError(f"the tokenizer of {source} has no end-of-text token; set its eos_token, save it")
        start = self.wrapped.bos_token_id
        self.start: int = self.end if start is None else start
        self.needed: int = max(self.start, self.end, int(self.sizes.nonzero().max())) + 1

    def read(self, rows: NDArray[Any]) -> list[list[int]]:
        texts = decode_texts(rows)
        tokens = self._encode(texts)["input_ids"]
        return [some + [self.end] * _has_ended(text, rows.shape[1]) for some, text in zip(tokens, texts, strict=True)]

    def read_prompt(self, prompt: str) -> list[int]:
        return list(self.wrapped.encode(prompt, add_special_tokens=False, verbose=False))

    def ends(self, rows: NDArray[Any]) -> list[list[int]]:
        texts, length = decode_texts(rows), rows.shape[1]
        if not self.wrapped.is_fast:  # without offsets, all tokens are placed at the end of the text
            tokens = self._encode(texts)["input_ids"]
            spans = [[(0, len(text))] * len(some) for text, some in zip(texts, tokens, strict=True)]
        else:
            spans = self._encode(texts, return_offsets_mapping=True)["offset_mapping"]
        ends = []
        for text, offsets in zip(texts, spans, strict=True):
            bytes_to = np.cumsum([0, *(len(letter.encode()) for letter in text)])
            lasts = [min(length, int(bytes_to[end])) - 1 for _, end in offsets]
            ends.append(lasts + [length] * _has_ended(text, length))
        return ends

    def write(self, tokens: Sequence[list[int]], length: int) -> NDArray[np.int32]:
        return encode_texts(self.wrapped.batch_decode(tokens, skip_special_tokens=True), length)

    def _encode(self, texts: list[str], **options: bool) -> Any:
        return self.wrapped(texts, add_special_tokens=False, split_special_tokens=True, verbose=False, **options)


def _is_byte_model(source: str | Path) -> bool:
    """Returns whether a folder holds a model with one token for each byte, and no tokenizer."""
    file = Path(source, "config.json")
    if not file.is_file() or any(Path(source).glob("tokenizer*")):
        return False
    return bool(load_json(file, dict).get("vocab_size") == ByteTokenizer.size)


def _has_ended(text: str, length: int) -> bool:
    """Returns whether a row of `length` bytes has room for another of the text's characters. If not, it may be cut."""
    widest = max(text, default=" ")
    return len((text + widest).encode()) <= length
