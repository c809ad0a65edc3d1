"""The steps of a run whose failure must not cost its other results."""

import contextlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from ...topology._support.phrases import error_text


@dataclass
class OptionalSteps:
    """Reports the errors of steps that are not essential to a run as warnings.

    Arguments:
        say: the method `Progress.say`.
        refused: whether the storage has refused a file, so that a step is worth repeating later.
    """

    say: Callable[..., None]
    refused: bool = False

    @contextlib.contextmanager
    def attempt(self, lack: str, *refusals: type[Exception]) -> Iterator[None]:
        """Catches any error in a block. The warning begins with the text `lack`. `refusals` count like an `OSError`."""
        try:
            yield
        except Exception as error:
            self.refused |= isinstance(error, (OSError, *refusals))
            self.say(f"{lack}: {error_text(error)}", warning=True)
