"""The output of commands: messages, results as tables or JSON, and streams that survive a closed pipe."""

import codecs
import contextlib
import errno
import io
import json
import os
import sys
import unicodedata
import warnings
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NoReturn, final

import typer

from ...topology._support.ignored import IgnoredSettingWarning
from ...topology._support.notes import Note, for_command

INTERRUPTED = 130
"""The exit status of a command that was interrupted by a signal."""


@contextlib.contextmanager
def terminal(*, as_json: bool = False) -> Iterator[Terminal]:
    """Yields the `Terminal` of a command. All other output of the block goes to standard error.

    With `as_json`, standard output receives only one JSON object.
    """
    term = Terminal(sys.stdout, as_json=as_json)
    with contextlib.redirect_stdout(sys.stderr), _showing_ignored(term):
        yield term


@contextlib.contextmanager
def _showing_ignored(term: Terminal) -> Iterator[None]:
    """Prints each distinct warning about a setting once, without the source line that Python adds."""
    shown: set[str] = set()
    show_other = warnings.showwarning

    def show(message: Any, category: type[Warning], *where: Any, **more: Any) -> None:
        from ...games.checks.rounding_warning import RoundingWarning
        from ...games.privacy import PrivacyWarning
        from ..storage.credentials import without_credentials

        if not issubclass(category, IgnoredSettingWarning | RoundingWarning | PrivacyWarning):
            show_other(message, category, *where, **more)
        elif str(message) not in shown:
            shown.add(str(message))
            term.say(f"warning: {without_credentials(for_command(message.args[0]))}", "yellow")

    with warnings.catch_warnings(action="always", category=IgnoredSettingWarning):
        warnings.showwarning = show
        yield


@final
class Terminal:
    """Writes messages to standard error, and results to standard output."""

    def __init__(self, output: Any, *, as_json: bool) -> None:
        from ..runs.showing.progress import SafeConsole  # deferred, so that --help is fast

        self.as_json, self._output, self._results = as_json, output, SafeConsole(file=output)
        self.console = SafeConsole(stderr=True)  # messages may quote untrusted text

    @property
    def width(self) -> int:
        """The width of standard output, in characters."""
        return self._results.width

    def say(self, text: Any, style: str | None = None) -> None:
        """Prints a message to standard error."""
        self.console.print(text, style=style, soft_wrap=True)

    def answer(self, figures: Mapping[str, Any], parts: Iterable[Any] = ()) -> None:
        """Prints the result of a command: `figures` as JSON with `--json`, and otherwise the tables and lines."""
        if self.as_json:
            print(json.dumps(figures, allow_nan=False), file=self._output, flush=True)
            return
        for part in parts:
            self._results.print(part, soft_wrap=isinstance(part, str))

    def fail(self, text: str, status: int) -> NoReturn:
        """Prints an error message, and exits with the given status."""
        from ..storage.credentials import without_credentials

        self.say(f"error: {without_credentials(text)}", "bold red")
        raise typer.Exit(status)

    @contextlib.contextmanager
    def request(self) -> Iterator[None]:
        """Converts errors in the `with` block to a message and an exit status.

        The status is 2 for invalid input or a game that is too large, and 1 for system errors.
        """
        from ..engines.cluster.errors import StartError, TooLargeError

        try:
            yield
        except TooLargeError as error:
            self.fail(str(error), 2)
        except (StartError, ConnectionError) as error:  # a valid request, but no process could read the data
            self.fail(str(error), 1)
        except ValueError as error:
            error.args = tuple(for_command(part) if isinstance(part, Note) else part for part in error.args)
            self.fail(str(error), 2)
        except OSError as error:
            self.fail(f"{error.filename or 'a file'} cannot be used: {error.strerror or error}", 1)
        except MemoryError as error:
            self.fail(f"the game needs more memory than is available ({error}); make it smaller", 2)


def outlive_readers() -> None:
    """Makes standard output and standard error tolerate closed pipes and characters that they cannot encode."""
    codecs.register_error("spelled", _spelled)
    sys.stdout, sys.stderr = _LastingStream.of(sys.stdout), _LastingStream.of(sys.stderr)


@final
class _LastingStream(io.TextIOWrapper):
    """A text stream that discards its output once its pipe or terminal is closed, so that a run can continue.

    Characters that the stream cannot encode are transliterated by `_spelled`.
    """

    @staticmethod
    def of(stream: Any) -> Any:
        """Wraps a standard stream, or returns the null device if the process was started without that stream."""
        if stream is None:
            return open(os.devnull, "w")
        if isinstance(stream, _LastingStream):  # A wrapper that is replaced would close the buffer when it is freed.
            return stream
        return _LastingStream(stream.buffer, stream.encoding, "spelled", line_buffering=True)

    def write(self, text: str) -> int:
        """Writes a text, or discards it if the stream has been closed by its reader."""
        try:
            return super().write(text)
        except OSError as error:
            self._lose_reader(error)
            return len(text)

    def flush(self) -> None:
        """Flushes the buffer, or discards it if the stream has been closed by its reader."""
        try:
            super().flush()
        except OSError as error:
            self._lose_reader(error)

    def _lose_reader(self, error: OSError) -> None:
        """Redirects the stream to the null device after a broken pipe, and re-raises any other error."""
        if error.errno not in (errno.EPIPE, errno.EIO):
            raise error
        nowhere = os.open(os.devnull, os.O_WRONLY)
        os.dup2(nowhere, self.fileno())
        os.close(nowhere)


_SPELLED = {"–": "-", "…": "...", "≥": ">=", "≤": "<=", "→": "->", "×": "x", "÷": "/", "±": "+-"}


def _spelled(error: UnicodeError) -> tuple[str, int]:
    """Transliterates a character to ASCII if the encoding lacks it, such as `α` to `alpha` and `é` to `e`."""
    if not isinstance(error, UnicodeEncodeError):
        raise error
    spelling = ""
    for character in error.object[error.start : error.end]:
        greek = unicodedata.name(character, "").partition("GREEK SMALL LETTER ")[2].lower()
        ascii_only = unicodedata.normalize("NFKD", character).encode("ascii", "ignore").decode()
        spelling += _SPELLED.get(character) or greek or ascii_only or "?"
    return spelling, error.end
