"""The command `nashgossip study`."""

import shlex
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ..data_options import Dropped, Group, Label, Player
from ..options import Address, AsJson, Jobs, Moves, StudyOut, Trusted, built_in, overrides, study_settings
from ..terminal import INTERRUPTED, Terminal, terminal

if TYPE_CHECKING:
    from ...studies.results import Study


def study(
    source: Annotated[
        str,
        typer.Argument(
            metavar="FILE",
            help="A built-in study or experiment, a YAML file, your data as for nashgossip run, or the directory of a "
            "study to resume.",
            autocompletion=built_in("studies", "experiments"),
        ),
    ],
    vary: Annotated[
        list[str] | None,
        typer.Option(
            metavar="KEY=A,B,…",
            help="Sweep over these values of a key, such as alpha.self_weight=0.1,0.3. Repeat it for a grid.",
        ),
    ] = None,
    measure: Annotated[
        list[str] | None,
        typer.Option(
            metavar="NAME",
            help="Add the columns of a built-in measure, or of your own my_module:Name, to the table. Repeatable.",
        ),
    ] = None,
    objective: Annotated[
        str | None,
        typer.Option(
            metavar="max:COLUMN", help="Rank the settings by a column of the table: max:COLUMN or min:COLUMN."
        ),
    ] = None,
    settings: Annotated[
        list[str] | None,
        typer.Option(
            "--set",
            metavar="KEY=VALUE",
            help="Override a key of the experiment or the study, such as seeds=5. Repeatable.",
        ),
    ] = None,
    seed: Annotated[
        int | None, typer.Option(help="Random seed of the study, from which the seeds of the trials are derived.")
    ] = None,
    jobs: Jobs = None,
    out: StudyOut = None,
    as_json: AsJson = False,
    modules: Trusted = None,
    address: Address = None,
    versus: Annotated[
        list[str] | None,
        typer.Option(
            metavar="KEY=VALUE",
            help="Show each setting's difference from the one with this value, with a 95 % interval that is corrected "
            "for multiple comparisons. Repeatable.",
        ),
    ] = None,
    runner: Annotated[str | None, typer.Option(help="Engine of the trials: rounds, virtual, ray or fleet.")] = None,
    moves: Moves = None,
    label: Label = None,
    player: Player = None,
    drop: Dropped = None,
    group: Group = None,
    epsilon: Annotated[
        float | None,
        typer.Option(
            help="Privacy budget ε of each player, as in nashgossip run. Each trial spends it again, so the results "
            "show the cost of privacy, but are not private."
        ),
    ] = None,
    forecast: Annotated[
        bool, typer.Option("--forecast", help="Forecast the convergence of each setting, and play nothing.")
    ] = False,
    target_error: Annotated[
        float | None,
        typer.Option(metavar="RMS", help="Target of --forecast as a distance to each setting's own equilibrium."),
    ] = None,
    target_pooled: Annotated[
        float | None,
        typer.Option(metavar="DISTANCE", help="Distance to the pooled data by which the settings are timed."),
    ] = None,
) -> None:
    """Run a parameter sweep with several seeds, and rank the settings.

    For data, all settings get the same seeds and rows, and the command writes a study file that you can edit.

    To resume a study, give its directory. Finished trials (one setting with one seed) are not repeated. After
    changing a study, give the same --out to reuse its unchanged trials.
    """
    from ...experiments.derived.notice import showing_notes
    from ...runs.showing.progress import ProgressDisplay
    from ...studies.columns.metrics import StudyMetricError
    from ...studies.definition.drafting import names_study_data
    from ...studies.run import study as play_study
    from ..output.study_progress import StudyProgress
    from ..own_study import drafted_study

    with terminal(as_json=as_json) as term:
        try:
            with term.request():
                options = {"settings": settings, "vary": vary, "runner": runner, "moves": moves, "epsilon": epsilon}
                changes = study_settings(options | {"label": label, "player": player, "drop": drop, "group": group})
                named_metrics, mappings = _read_measures(measure or [])
                changes += named_metrics
                if forecast:
                    _show_forecast(
                        term, source, overrides(changes, {"seed": seed}), target_error, target_pooled, address
                    )
                    return
                if target_error is not None:
                    term.fail("--target-error is an option of --forecast; add that", 2)
                changes = overrides(changes, {"target_pooled": target_pooled})
                definition: str | dict[str, Any] = source
                if names_study_data(source):
                    own = overrides(changes, {"objective": objective, "seed": seed})
                    definition = drafted_study(source, own, mappings, out, term)
                    changes, mappings = [], []  # The definition has them.
                reference = _reference(versus, definition, changes) if versus else {}
                try:
                    with ProgressDisplay(term.console) as display, showing_notes(False):
                        progress = StudyProgress(display)
                        result = play_study(
                            definition,
                            out=out,
                            settings=changes,
                            measure=mappings,
                            objective=objective,
                            seed=seed,
                            jobs=jobs,
                            address=address,
                            on_start=progress.on_start,
                            on_trial=progress.on_trial,
                        )
                except StudyMetricError as error:
                    term.fail(str(error), 1)
        except KeyboardInterrupt as error:
            if not str(error):
                term.fail("interrupted; nothing was played", INTERRUPTED)
            # The directory does not store these options.
            unstored = [f"--versus={one}" for one in versus or ()] + [f"--trust={one}" for one in modules or ()]
            term.fail(" ".join([f"interrupted; {error}", *map(shlex.quote, unstored)]), INTERRUPTED)
        _show_results(term, result, reference)
        _write_figures(term, result)
    if result.failed:
        raise typer.Exit(1)


def _show_forecast(
    term: Terminal,
    source: str,
    settings: Sequence[str],
    target_error: float | None,
    target_pooled: float | None,
    address: str | None,
) -> None:
    """Prints the forecast of a study or of data. It writes no file."""
    from ...forecasts.forecasting import forecast_study
    from ...own_data.study import forecast_data_notes
    from ...studies.definition.drafting import draft_study, names_study_data
    from ..output.forecast import forecast_parts

    definition: str | dict[str, Any] = source
    if names_study_data(source):
        draft = draft_study(Path(source).expanduser(), settings)
        for note in draft.notes:
            term.say(note)
        for note in forecast_data_notes(draft, f"nashgossip data {shlex.quote(source)}"):
            term.say(note)
        definition = draft.content
        settings = []  # The definition has them.
    found = forecast_study(
        definition, settings=settings, target_error=target_error, target_pooled=target_pooled, address=address
    )
    term.answer(found.summary(), forecast_parts(found))


def _read_measures(texts: Sequence[str]) -> tuple[list[str], list[Any]]:
    """Converts the values of `--measure`. Returns a study setting for each name, and the parsed YAML mappings."""
    from ...experiments.files.plain_yaml import read_yaml

    settings = []
    mappings = []
    for text in texts:
        if text.startswith("{"):
            mappings.append(read_yaml(text))
        elif "=" in text:
            settings.append(f"measure.{text}")
        else:
            settings.append(f"measure.{text}={{}}")
    return settings, mappings


def _reference(versus: Sequence[str], definition: str | dict[str, Any], changes: Sequence[str]) -> dict[str, Any]:
    """Returns the setting that `--versus` names, after checking that the study plays it."""
    from ...studies.checks.problems import reporting_all_problems
    from ...studies.definition.request import read_request
    from ...studies.ranking.versus import parse_reference

    file = read_request(definition, out=None, settings=changes, measure=(), objective=None, seed=None).file
    with reporting_all_problems(definition, file):
        return parse_reference(versus, file.whole())


def _show_results(term: Terminal, result: "Study", reference: dict[str, Any]) -> None:
    """Prints the results, with their differences from the setting `reference` unless that is empty."""
    from ...studies.ranking.versus import differences_from
    from ..output.study import differences_table, study_output

    parts = study_output(result, term.width)
    summary = result.summary()
    if reference:
        summary["differences"] = differences_from(result, reference)
        if summary["differences"]:
            parts.append(differences_table(result, summary["differences"], reference))
    term.answer(summary, parts)
    curves = "" if result.curves is None else ", curves.parquet"
    term.say(f"written to {result.path}: table.parquet, points.parquet{curves}")


def _write_figures(term: Terminal, result: "Study") -> None:
    from ...studies.definition.study_file import StudyError
    from ...studies.figures import draw_study

    for name in result.figures:
        try:
            files = draw_study(result, [name])
        except StudyError as error:  # A failed plot is only a warning, because all trials have been played.
            term.say(f"no figure {name}: {error}", "yellow")
            continue
        for file in files:
            term.say(f"figure: {file}")
        if not files and name in result.file.figures:
            term.say(f"no figure {name}: no trial has values for it", "yellow")
