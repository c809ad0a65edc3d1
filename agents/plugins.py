"""Runs plug-ins, which are user-supplied functions or objects such as weighting rules.

Each player gets its own copy of a plug-in's state. This module saves that state in checkpoints, and reports the
plug-in's failures.
"""

import copy
import hashlib
import pickle
import traceback
import warnings
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from functools import partial
from numbers import Real
from pathlib import Path
from typing import Any, final

import numpy as np

from ..topology._support.phrases import error_text
from ..topology._support.plugins import plugin_name
from .models.protocol import ModelError
from .plugin_state import decode, encode, repeats_object

_DELETED, _LOST, _ITEMS, _OPTION = "deleted attributes", "lost attribute", "its items", "option "
"""Special keys in the saved state of a plug-in. They contain a space, so they cannot clash with attribute names."""


class PluginError(ModelError):
    """A plug-in raised an exception or returned an invalid value.

    Unlike other `ModelError`s, it always ends the run: restarting or skipping a player would hide the defect.
    """

    def __init__(self, player: str, move: int, cause: str, plugin: str) -> None:
        RuntimeError.__init__(self, f"the {plugin} failed for player {player} at move {move}: {cause}")
        self.player, self.move, self.cause, self.plugin = player, move, cause, plugin

    def __reduce__(self) -> tuple[Any, ...]:
        return PluginError, (self.player, self.move, self.cause, self.plugin)


@final
class Plugin:
    """A wrapper that calls a plug-in for one player, saves and restores its state, and reports its failures.

    If the plug-in has the methods `state()` and `load(state)`, they define its state. Otherwise the state consists of
    the attributes that have changed since construction. For a `partial`, the state also includes the keyword arguments
    that have changed. Unchanged values are not saved, so that corrections to the plug-in's code still apply when a run
    resumes.

    Arguments:
        role: the extension point, such as "weighting rule".
        function: the plug-in.
        shared: whether other players use the same plug-in object. If True, this wrapper works on a deep copy.

    Raises:
        ValueError: the object cannot be copied, or has a method `state` without a method `load`.
    """

    def __init__(self, role: str, function: Callable[..., Any], *, shared: bool = True) -> None:
        self.name = f"{role} {plugin_name(function)}"
        try:
            self.function = copy.deepcopy(function) if shared else function
        except Exception as error:
            raise ValueError(
                f"the {self.name} cannot be copied ({error_text(error)}); open files and other such "
                "resources in __call__, not in __init__"
            ) from error
        owner, self._original = self.owner, function if shared else None
        self._explicit = callable(getattr(owner, "state", None))
        if self._explicit and not callable(getattr(owner, "load", None)):
            raise ValueError(f"the {self.name} has a method state() but no load(state); define both, or neither")
        self._initial = {} if self._explicit else {name: _digest(v) for name, v in self._variables().items()}

    @property
    def owner(self) -> Any:
        """The object that has the plug-in's state.

        If the plug-in is a bound method, this is the object of that method. Otherwise it is the plug-in itself.
        """
        function = self.function
        while isinstance(function, partial):
            function = function.func
        return getattr(function, "__self__", function)

    def call(self, player: Hashable, move: int, *arguments: Any, **options: Any) -> Any:
        """Calls the plug-in on behalf of a player. If the plug-in returns an iterator, it becomes a list.

        Raises:
            PluginError: the plug-in raised an exception, or called `sys.exit`.
        """
        try:
            result = self.function(*arguments, **options)
            return list(result) if hasattr(result, "__next__") else result
        except ModelError, KeyboardInterrupt:  # A deferred call of a model may fail when the plug-in reads its rows.
            raise
        except BaseException as error:
            raise self.error(player, move, f"it raised {describe_exception(error)}") from error

    def notify(self, method: str, player: Hashable, move: int, *arguments: Any) -> None:
        """Calls an optional method of the plug-in, if it has that method.

        Raises:
            PluginError: the method raised an exception.
        """
        with self.reporting(player, move, f"its method {method} raised"):
            if hasattr(self.owner, method):
                getattr(self.owner, method)(*arguments)

    @contextmanager
    def reporting(self, player: Hashable, move: int, cause: str) -> Iterator[None]:
        """Turns an exception in the block into a `PluginError`, whose description of the exception follows `cause`."""
        try:
            yield
        except Exception as error:
            raise self.error(player, move, f"{cause} {describe_exception(error)}") from error

    def error(self, player: Hashable, move: int, cause: str) -> PluginError:
        """Creates a `PluginError` whose message names the plug-in, the player, the move and the cause."""
        return PluginError(str(player), move, cause, self.name)

    def state(self, player: Hashable, move: int) -> Any:
        """Returns the plug-in's state for a checkpoint, as nested dictionaries and lists of plain values and arrays.

        The result is empty if the plug-in has no state. If an attribute cannot be saved, the run goes on with a
        warning, but `load` refuses the result.

        Raises:
            PluginError: the method `state()` raised an exception, or returned what a checkpoint cannot hold.
        """
        if self._explicit:
            with self.reporting(player, move, "its state cannot be saved:"):
                return encode(self.owner.state())
        variables, saved, seen = self._variables(), dict[str, Any](), set[int]()
        for name, value in variables.items():
            if self._initial.get(name) == _digest(value):
                continue
            try:
                saved[name] = encode(dict(value) if isinstance(value, defaultdict) else value)
                problem = "it shares an object with other state" if repeats_object(value, seen) else None
            except TypeError:
                problem = "a checkpoint cannot hold it"
            if problem is not None:
                saved[_LOST] = f"its attribute {name!r} has changed, but {problem}; define state() and load(state)"
                warnings.warn(f"the run cannot be resumed or forked with the {self.name}: {saved[_LOST]}", stacklevel=1)
        deleted = sorted(self._initial.keys() - variables.keys())
        return {**saved, _DELETED: deleted} if deleted else saved

    def load(self, tree: Any, player: Hashable, move: int) -> None:
        """Restores the plug-in's state from a result of `state()`.

        Raises:
            PluginError: the method `load(state)` raised an exception, or an attribute could not be saved.
        """
        if self._explicit:
            with self.reporting(player, move, "its state cannot be loaded:"):
                self.owner.load(decode(tree))
            return
        if _LOST in tree:
            raise self.error(player, move, f"it cannot continue from the checkpoint, because {tree[_LOST]}")
        if self._original is not None:  # the state omits what had not changed yet, which may have changed by now
            self.function = copy.deepcopy(self._original)
        saved, present, owner = decode(tree), self._variables(), self.owner
        for name in present.keys() & saved.pop(_DELETED, ()):
            object.__delattr__(owner, name)
        for name, value in saved.items():
            if isinstance(before := present.get(name), defaultdict):
                value = defaultdict(before.default_factory, value)
            if isinstance(self.function, partial) and name.startswith(_OPTION):
                self.function.keywords[name.removeprefix(_OPTION)] = value
            else:
                object.__setattr__(owner, name, value)

    def _variables(self) -> dict[str, Any]:
        """Returns the values that may hold the plug-in's state, by name.

        These are its attributes, its keyword arguments if it is a `functools.partial`, and its items if it is a
        dictionary, a list or a set.
        """
        owner, found = self.owner, dict[str, Any]()
        stored: Any = None if hasattr(owner, "__qualname__") else object.__getstate__(owner)
        for part in stored if isinstance(stored, tuple) else (stored,):  # a tuple if the class has slots
            found |= part or {}
        if isinstance(self.function, partial):
            found |= {_OPTION + name: value for name, value in self.function.keywords.items()}
        if isinstance(owner, dict | list | set):  # a subclass cannot be encoded, so a change gives a warning
            found[_ITEMS] = owner
        return found


def is_number(value: Any) -> bool:
    """Returns whether a plug-in has returned a real number other than NaN. Infinities count as numbers."""
    if isinstance(value, np.ndarray | np.bool_) and value.ndim == 0:
        value = value.item()
    return isinstance(value, Real) and value == value


def describe_exception(error: BaseException) -> str:
    """Returns the type and the text of an exception, and the line of the plug-in at which it was raised."""
    ours = __name__.partition(".")[0], "contextlib"
    where = ""
    culprit: str | None = None
    for frame, line in traceback.walk_tb(error.__traceback__):
        module = frame.f_globals.get("__name__", "")
        if module.partition(".")[0] not in ours and culprit in (None, module):
            where, culprit = f" ({Path(frame.f_code.co_filename).name}, line {line})", module
    return error_text(error) + where


def _digest(value: Any) -> bytes:
    try:
        return hashlib.sha256(pickle.dumps(value)).digest()
    except Exception:  # a lambda, for example; only its replacement can be detected
        return str(id(value)).encode()


def lost_states(tree: Any) -> Iterator[str]:
    """Yields why each plug-in in a checkpoint could not save its state."""
    if isinstance(tree, dict) and _LOST in tree:
        yield tree[_LOST]
    elif isinstance(tree, dict | list):
        for inner in tree.values() if isinstance(tree, dict) else tree:
            yield from lost_states(inner)
