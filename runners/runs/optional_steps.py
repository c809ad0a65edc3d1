"""The steps of a run whose failure must not cost its other results."""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass

from ...topology._support.phrases import error_text
from .progress import Progress


@dataclass
class OptionalSteps:
    """Reports the errors of steps that are not essential to a run as warnings.

    Arguments:
        refused: whether the storage has refused a file, so that a step is worth repeating later.
    """

    progress: Progress
    refused: bool = False

    @contextlib.contextmanager
    def attempt(self, lack: str, *refusals: type[Exception]) -> Iterator[None]:
        """Catches any error in a block. The warning begins with the text `lack`. `refusals` count like an `OSError`."""
        try:
            yield
        except Exception as error:
            self.refused |= isinstance(error, (OSError, *refusals))
            self.progress.say(f"{lack}: {error_text(error)}", warning=True)
