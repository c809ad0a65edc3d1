"""The section `observe`, which configures the experiment trackers."""

from typing import Any

from pydantic import (
    Field,
    model_validator,
)

from .section import Section


class _ObserverSection(Section):
    """The base class of the sections that configure experiment trackers. It has the keys that all trackers share.

    The whole section can be written as `true` or `false`. Setting any key of the section enables the tracker.
    """

    enabled: bool = False
    series: int = Field(100, ge=0)

    @model_validator(mode="before")
    @classmethod
    def _switched(cls, value: Any) -> Any:
        if isinstance(value, bool):
            return {"enabled": value}
        return {"enabled": True, **value} if isinstance(value, dict) and value else value


class TensorBoardSection(_ObserverSection):
    """The settings for writing TensorBoard event files to the run directory.

    Up to `series` players get a curve of their own.
    """


class MlflowSection(_ObserverSection):
    """The settings for MLflow tracking.

    Metrics are written to a file store in the run directory, or to the store or server at the URI `tracking`.
    """

    experiment: str = "nashgossip"
    tracking: str | None = None


class WandbSection(_ObserverSection):
    """The settings for logging to Weights & Biases.

    Metrics are written to files in the run directory. They are uploaded during the run only if `online` is true.
    """

    project: str = "nashgossip"
    entity: str | None = None
    online: bool = False


class ObserveSection(Section):
    """The experiment trackers. Each requires the package extra of the same name."""

    tensorboard: TensorBoardSection = TensorBoardSection()
    mlflow: MlflowSection = MlflowSection()
    wandb: WandbSection = WandbSection()
