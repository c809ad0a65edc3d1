"""The keys of the section `model`."""

from typing import Any, Literal

from pydantic import (
    Field,
    model_validator,
)

from .....games.step_size import StepSize
from ..section import Section


class ModelSection(Section):
    """The section `model` of an experiment, which defines the model that the players train.

    The model is either an exponential `family`, or a black-box model that is given by its `kind` and `options`.

    `players` overrides `kind` and `options` for individual players.
    """

    kind: str = "family"
    family: str | None = None
    players: dict[str, dict[str, Any]] = {}
    dimension: int = Field(4, ge=1, le=10_000)
    classes: int = Field(3, ge=1, le=10_000)
    options: dict[str, Any] = {}
    smoothing: float = Field(0.0, ge=0, allow_inf_nan=False)
    step: StepSize = StepSize()
    start: Literal["data", "reference", "common"] = "data"

    @model_validator(mode="after")
    def _family_or_kind(self) -> "ModelSection":
        if self.kind == "family" and self.family is None:
            raise ValueError("give `family`, or the `kind` of a black-box model")
        if self.kind != "family" and self.family is not None:
            raise ValueError(
                f"family is {self.family!r} and kind {self.kind!r}, expected one of them; to change from one to the "
                "other replace the whole section, as in --set 'model={kind: NAME}'"
            )
        return self
