"""SIB-200: the same 1,004 sentences in eight languages, each with one of seven topics."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np

from ....topology import require_name
from ....topology._support.notes import Note
from ...metadata.texts import encode_texts, text_variable
from ...space import Space
from ...variables.variable import Variable
from ..dataset import Dataset, label_column
from ..errors import DatasetCorrupt, require_option, require_whole
from .downloads import locate

_URL = "https://raw.githubusercontent.com/dadelani/sib-200/593cea88519930f776c1a4a1980b6a35b39dca57/data/annotated"

_SHA256 = {
    "ces_Latn/dev.tsv": "9c6fdd332c27758fe27e1ca20f70e5060c4c2003321a5a87e26b3aeb2a0fd53f",
    "ces_Latn/test.tsv": "b10d89a67a8d522c4e81047b40265531df6af5fe224e57911f80db0bfb904c97",
    "ces_Latn/train.tsv": "ec57787225ba9ea326aa279e9c24a465eb7e506d636f1f3c567f5188f4da3363",
    "deu_Latn/dev.tsv": "809f5772264d1504f9ff70458514620eaf04aca0a817e01c181a6ba89b2f6ef6",
    "deu_Latn/test.tsv": "c7709a01e81725fd929145787fec51426e3c76be4125b2113b0dfecde9da4b39",
    "deu_Latn/train.tsv": "2c336ae7b65365a2e5c139fdf768c7f229b2faf76678cf0c450d563eecc93a2b",
    "eng_Latn/dev.tsv": "48fe23ed3c66e6978c6cdeff3f661ab9ea6451001d967e23d94796b009777181",
    "eng_Latn/test.tsv": "fd7012f846f5a8caead1e7419023d64a28351893f3d9c7ebcde4c5481ca5d326",
    "eng_Latn/train.tsv": "056c2989673d0724cb27edb0d9ee5c6305b2548c17f9fd8f2092f40c98ac0156",
    "fra_Latn/dev.tsv": "6a1bf1201dbd9aee5d57a5fe65a5ffa5e733d486e7f0c658c264b764e4bde35f",
    "fra_Latn/test.tsv": "6ef23d135ee0bde78d907a908dbb5127ab27ee1189b0c2e3db51f328e0707d05",
    "fra_Latn/train.tsv": "a958d94907b591b27f9be4d878efa01d597992cd707d761358424d16c7919350",
    "rus_Cyrl/dev.tsv": "92a09f8bad4742f6c7b2a314535ce3e0e2f035726d5dcfa09ca645518302dca3",
    "rus_Cyrl/test.tsv": "9e08f02d142687110b580bf75e28ce643289939582190eb986c948f47c35fee7",
    "rus_Cyrl/train.tsv": "2c5d092fcd73df8b9bf62d93d5acb9e41482fd827b99a9b24273861054ec033e",
    "spa_Latn/dev.tsv": "53adba2773b99377133cfae38260df5badfbef541e73b674208395c2ae05f834",
    "spa_Latn/test.tsv": "971fbbf0ed5e2f4d10953264c9d5ef05d854b654014d3a10b98f50a12443ea41",
    "spa_Latn/train.tsv": "274f9381c0e6cd8eebbe6dc66e04e8fe81866f565435b92204d212c13a6f5bd5",
    "swh_Latn/dev.tsv": "b8dfce0f80e7fd5b94a1fdc224fe4bbac6d237061d4a75ec4bb311d8493b3add",
    "swh_Latn/test.tsv": "008e4ff2441c46d6fc92714658dedb2c185bafe06cb914e03342734a3a2c8288",
    "swh_Latn/train.tsv": "80eb1a48a96e895bed890ee2fcdd17ef776dbc330021e601fbf978711b850b01",
    "zho_Hans/dev.tsv": "6725566efdc427daf2ca9fdb557fc803ce6c8e6fee60d6616ac0d8dd194f84fd",
    "zho_Hans/test.tsv": "0c8771f4f51e6097f5cf4086b5532edfdee5f374c58c441574c0925f55e07f47",
    "zho_Hans/train.tsv": "76e5b0b6a3e8f8249d0574b8574b00a7cf625f00d0ac681cfe2db43dffcc3000",
}

_LANGUAGES = ("ces_Latn", "deu_Latn", "eng_Latn", "fra_Latn", "rus_Cyrl", "spa_Latn", "swh_Latn", "zho_Hans")

_TOPICS = ("entertainment", "geography", "health", "politics", "science/technology", "sports", "travel")

_FILES = {"train": "train.tsv", "validation": "dev.tsv", "test": "test.tsv"}


def load_sib200(
    *,
    part: str = "train",
    languages: Sequence[str] = _LANGUAGES,
    topics_per_language: int | None = None,
    seed: int = 0,
    length: int = 1024,
    root: str | Path | None = None,
    base_url: str = _URL,
) -> Dataset:
    """Loads sentences as `text`, with their topic as `label`. Several languages add the variable `language`.

    The published parts divide the sentences by their `index_id`, so that no translation of a validation or test
    sentence is in `train`. The files, such as `eng_Latn/train.tsv`, are searched for in `$NASHGOSSIP_DATA/sib200` and
    in the user's cache. If they are missing, they are downloaded to the cache and their checksums are verified.

    Arguments:
        part: `train` (701 sentences), `validation` (99) or `test` (204).
        languages: some of ces_Latn, deu_Latn, eng_Latn, fra_Latn, rus_Cyrl, spa_Latn, swh_Latn and zho_Hans.
        topics_per_language: if given, each training sentence is kept in only one of the eight languages. The topics
            are put in a random cyclic order, and language i of the list above gets this many, starting at topic i.
            The other parts stay complete.
        seed: the seed of that assignment. Experiments pass their own by default.
        length: the number of bytes in a row. The default holds every sentence.
        root, base_url: see `load_census`.

    Raises:
        UnknownNameError: an unknown part or language.
        DatasetNotFound: a file is missing and cannot be downloaded.
        DatasetCorrupt: a file is damaged.

    Source: Adelani et al., *SIB-200: A Simple, Inclusive, and Big Evaluation Dataset for Topic Classification in 200+
    Languages and Dialects*, 2024, who labelled the sentences; https://github.com/dadelani/sib-200; CC BY-SA 4.0.
    """
    import pandas as pd

    file = _FILES[require_name("part of sib200,", part, _FILES)]
    listed = isinstance(languages, list | tuple) and 0 < len(languages) == len(set(languages))
    require_option("languages", languages, listed, "a list of different languages, such as [eng_Latn]")
    if topics_per_language is not None:
        require_whole("topics_per_language", topics_per_language, 1, len(_TOPICS))
    require_whole("length", length, 1, 100_000)
    names = [f"{require_name('language of sib200,', language, _LANGUAGES)}/{file}" for language in languages]
    paths = locate("sib200", {name: f"sha256:{_SHA256[name]}" for name in names}, base_url, root=root)
    frames = []
    for k, (language, path) in enumerate(zip(languages, paths, strict=True)):
        frame = _sentences(path).assign(language=k)
        if topics_per_language is not None and part == "train":
            frame = frame[_holders(frame["label"].tolist(), topics_per_language, seed) == _LANGUAGES.index(language)]
        frames.append(frame)
    rows = pd.concat(frames)
    variables = [Variable("label", "categorical", categories=len(_TOPICS)), text_variable(length)]
    arrays = {"label": rows["label"].to_numpy(), "text": encode_texts(rows["text"].tolist(), length)}
    columns = [replace(label_column(_TOPICS, "topics"), public=True)]
    if len(languages) > 1:
        variables.append(Variable("language", "categorical", categories=len(languages)))
        arrays["language"] = rows["language"].to_numpy()
        note = Note(", ".join(languages), about="language")
        columns.append(replace(columns[0], name="language", variable="language", words=tuple(languages), note=note))
    return Dataset("sib200", Space(tuple(variables)).batch(arrays), "label", columns=tuple(columns))


def _sentences(path: Path) -> Any:
    """Returns the sentences of one file in the order of their `index_id`, with the number of each topic as `label`."""
    import pandas as pd

    try:
        frame = pd.read_csv(path, sep="\t", keep_default_na=False).sort_values("index_id")
        return frame[["text"]].assign(label=[_TOPICS.index(topic) for topic in frame["category"]])
    except (ValueError, KeyError) as error:
        raise DatasetCorrupt(f"{path} is not a file of SIB-200, or is damaged ({error!s:.100}); replace it") from error


def _holders(labels: Sequence[int], topics: int, seed: int) -> Any:
    """Returns the number of the language that keeps each sentence, `[n]`."""
    rng = np.random.default_rng(seed)
    places = rng.permutation(len(_TOPICS))
    holders = [[i for i in range(len(_LANGUAGES)) if (place - i) % len(_TOPICS) < topics] for place in places]
    return np.array([rng.choice(holders[label]) for label in labels])
