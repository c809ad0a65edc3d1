"""The protected stand-ins for texts."""

from collections.abc import Sequence

from ....games import Batch
from ....games.variables.variable import is_text
from ...models.protocol import Source
from ...models.texts.text_model import cut_margin
from ..task import Task
from .substitutes import substitutes


def protected_texts(task: Task, private: Sequence[Batch]) -> list[Source]:
    """Returns the `substitutes` of the texts, which have only the n-grams that five of them share.

    This guarantees no ε. Texts that have too few characters in common with others get none.
    """
    (text,) = filter(is_text, task.space)
    sources = []
    for batch in private:
        if text.name not in batch.space:
            continue
        label = task.label if task.label in batch.space else None
        texts = substitutes(batch, text.name, label, cut_margin(text))
        rows = Batch.concatenate([batch] * (len(texts) // len(batch))).replace({text.name: texts})
        if written := rows.select(rows[text.name][:, 0] > 0):
            sources.append(Source(written, len(batch) * len(written) / len(rows)))
    return sources
