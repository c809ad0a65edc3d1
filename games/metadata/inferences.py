"""The record of something that was inferred from several private rows, which a privacy budget does not cover."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, replace

from ...topology._support.phrases import abridged
from .columns import Column


@dataclass(frozen=True)
class Inference:
    """Something that one row can change for other rows.

    Arguments:
        what: a noun phrase. `{}` stands for the `variables`.
        remedy: how to declare it instead.
        variables: the variables that it concerns, or nothing if it concerns all rows.
    """

    what: str
    remedy: str
    variables: tuple[str, ...] = ()

    @property
    def subject(self) -> str:
        """`what`, with the names of the variables."""
        return self.what.replace("{}", abridged(self.variables, 8)) if self.variables else self.what

    def among(self, names: Collection[str]) -> Inference | None:
        """Returns the part that concerns a model of the named variables, or None if there is none."""
        if not self.variables:
            return self
        variables = tuple(name for name in self.variables if name in names)
        return replace(self, variables=variables) if variables else None

    def caveat(self) -> str:
        """Returns the sentence that limits a privacy guarantee."""
        return f"ε does not cover {self.subject}; {self.remedy}."


def of_columns(columns: Iterable[Column], *, standardised: bool = True, chosen: bool = False) -> Iterator[Inference]:
    """Yields the inference of the columns that no reviewed schema declares, if there are any.

    If the table was not `standardised`, only the bounds in the draft of a schema give a column a scale.
    `chosen` is whether its categories were chosen within the budget.
    """
    inferred = [column for column in columns if not column.public and column.kind not in ("player", "dropped")]
    if not inferred:
        return
    names = [column.name for column in inferred]
    listed = f"the column{'s' * (len(names) > 1)} {abridged(names, 8)}, which were taken from the private rows"
    kinds = "kinds" if chosen else "kinds, categories"
    if not standardised and all(column.most is None for column in inferred):
        yield Inference(
            f"the {kinds} and formats of {listed}",
            "review the draft of their schema, delete `draft: true`, and name it in data.schema",
        )
    else:
        yield Inference(
            f"the {kinds}, scales and decimals of {listed}",
            "declare them in data.schema (`nashgossip data TABLE --draft-schema` prints a draft, which counts once you "
            "have reviewed it and deleted `draft: true`), or load a built-in table with `declared: true`",
        )
