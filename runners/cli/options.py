"""The arguments and options that several commands take."""

import json
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Annotated, Any, Literal

import typer

from ..experiments.files.built_in import built_in_list
from ..own_data.options import recipe_settings, with_options
from .data_options import data_keys


def _trusted(modules: list[str] | None) -> list[str] | None:
    """Imports and trusts the modules given with `--trust`. The modules may be in the working directory."""
    if not modules:
        return modules
    from ...topology import trust

    if str(Path.cwd()) not in sys.path:
        sys.path.insert(0, str(Path.cwd()))
    try:
        trust(*modules)
    except ImportError as error:
        raise typer.BadParameter(str(error)) from error
    return modules


Trusted = Annotated[
    list[str] | None,
    typer.Option(
        "--trust",
        metavar="MODULE",
        help="Import this Python module, so that the experiment can refer to its code as MODULE:Name. Repeatable.",
        callback=_trusted,
    ),
]
Settings = Annotated[
    list[str] | None,
    typer.Option("--set", metavar="KEY=VALUE", help="Override an experiment key, such as play.moves=50. Repeatable."),
]
Address = Annotated[
    str | None,
    typer.Option(
        help="Ray cluster to use, as host:port or auto. By default Ray starts on this machine if it is needed."
    ),
]
CurveAxis = Annotated[
    Literal["time", "simulated_time", "moves", "bytes", "seconds"] | None,
    typer.Option(
        help="Horizontal axis of the curves (seconds is wall-clock time). By default, a clock that all runs share."
    ),
]
AsJson = Annotated[bool, typer.Option("--json", help="Print the result as one JSON object.")]
Details = Annotated[
    bool, typer.Option("--details", help="Print all notes, scores and convergence tests, and the table of players.")
]
Pooled = Annotated[
    bool, typer.Option("--pooled", help="Also train one model on the rows of all players, and show its scores.")
]
Directory = Annotated[str, typer.Argument(metavar="RUN", help="Directory or URL of a run.")]


def _moves(text: str) -> int | str:
    if text == "auto":
        return text
    if not str(text).isdecimal() or int(text) < 1:
        raise typer.BadParameter(f"{text!r} is neither a whole number of at least 1 nor auto")
    return int(text)


Moves = Annotated[
    Any,
    typer.Option(
        parser=_moves,
        metavar="N|auto",
        help="Length of the run: rounds, moves per player or mean compute times, depending on the engine. With auto, "
        "as long as the forecast needs to reach the noise floor.",
    ),
]
Jobs = Annotated[
    int | None,
    typer.Option(
        "--jobs", "--concurrency", help="Maximum number of trials that run in parallel. By default, one per CPU."
    ),
]
StudyOut = Annotated[
    str | None,
    typer.Option("--out", "-o", help="Output directory. If it already holds this study, the study is resumed."),
]


def built_in(*folders: str) -> Callable[[str], list[str]]:
    """Returns a shell completion function for the names of built-in experiments, studies or both."""

    def names(incomplete: str) -> list[str]:
        return [name for folder in folders for name in built_in_list(folder) if name.startswith(incomplete)]

    return names


def overrides(settings: Sequence[str] | None, options: Mapping[str, Any]) -> list[str]:
    """Returns the `--set` values, followed by `key=value` for each entry of `options` that is not None."""
    return [*(settings or []), *(f"{key}={json.dumps(v)}" for key, v in options.items() if v is not None)]


def run_keys(runner: str | None, seed: int | None, moves: int | str | None, address: str | None) -> dict[str, Any]:
    """Maps the options of `nashgossip run` to the experiment keys that they override."""
    return {"play.runner": runner, "seed": seed, "play.moves": moves, "cluster.address": address}


def study_settings(options: Mapping[str, Any]) -> list[str]:
    """Returns the settings for which the options of `nashgossip study` stand, given by their parameter names."""
    keys = run_keys(options.get("runner"), None, options.get("moves"), None)
    keys |= data_keys(*map(options.get, ("label", "player", "drop", "group")))
    budget = recipe_settings(options.get("epsilon"))
    return [*with_options(budget, overrides(options["settings"], keys)), *map(varying, options.get("vary") or ())]


def varying(text: str) -> str:
    """Converts `--vary KEY=A,B,…` to a study setting. The values may also be a YAML list or a distribution.

    >>> varying("alpha.self_weight=0.1,0.3"), varying("play.samples={randint: [10, 99]}")
    ('vary.alpha.self_weight=[0.1,0.3]', 'vary.play.samples={randint: [10, 99]}')
    """
    key, equals, values = text.partition("=")
    if not equals:
        from ..studies.definition.study_file import StudyError

        raise StudyError(
            f"--vary {text!r} has no '='; expected a key and its values, such as alpha.self_weight=0.1,0.3"
        )
    return f"vary.{key.strip()}=" + (values if _is_one_collection(values) else f"[{values}]")


def _is_one_collection(text: str) -> bool:
    """Returns whether a text is a list or a mapping, and not several of them with commas in between."""
    from ..experiments.files.plain_yaml import YamlError, read_yaml

    if not text.lstrip().startswith(("[", "{")):
        return False
    try:
        return len(read_yaml(f"[{text}]")) == 1
    except YamlError:  # The setting is refused with the text as the user wrote it.
        return True
