"""The commands of the `nashgossip` program.

Each command imports its dependencies when it is called, so that help texts and usage errors appear immediately.
"""

import contextlib
import json
import logging
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal, TypeAlias

import typer

from ..experiments.built_in import built_in_list, built_in_names
from ..runs.interruption import interruptible
from .terminal import Terminal, outlive_readers, terminal

if TYPE_CHECKING:
    from ..evaluation.outcome import Outcome
    from ..experiments.experiment import Experiment
    from ..experiments.prepare import Prepared
    from ..runs.run import Run

INTERRUPTED = 130
"""The exit status of a command that was interrupted by a signal."""

app = typer.Typer(
    no_args_is_help=True,
    pretty_exceptions_enable=False,
    context_settings={"help_option_names": ["-h", "--help"]},
    help="Simulate networks of generative models that learn from each other's synthetic data.",
)


def main() -> None:
    """Runs the program. The exit status is 0 (success), 1 (the run failed), 2 (invalid input) or 130 (interrupted)."""
    outlive_readers()
    try:
        with interruptible(saves=False, abandon=lambda: os._exit(INTERRUPTED)) as stop_requested:
            try:
                app()
            except Exception:
                if not stop_requested():
                    raise
                # The signal also reached Ray's processes, and caused this exception.
                typer.echo("error: interrupted", err=True)
                raise SystemExit(INTERRUPTED) from None
    except SystemExit as ended:
        if ended.code != INTERRUPTED:
            raise
        # A normal exit would wait for threads that are still training models, and could crash on half-finished work
        # such as the start of Ray.
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(INTERRUPTED)


def _say_version(asked: bool) -> None:
    if asked:
        from importlib.metadata import version

        typer.echo(f"nashgossip {version('nashgossip')}")
        raise typer.Exit


@app.callback()
def _common(
    version: Annotated[
        bool,
        typer.Option("--version", callback=_say_version, is_eager=True, help="Print the version and exit."),
    ] = False,
) -> None:
    """Declares the options that come before the name of a command."""


# --- arguments and options that several commands take ----------------------------------------------------------------


def _built_in(*folders: str) -> Callable[[str], list[str]]:
    """Returns a shell completion function for the names of built-in experiments, studies or both."""

    def names(incomplete: str) -> list[str]:
        return [name for folder in folders for name in built_in_list(folder) if name.startswith(incomplete)]

    return names


def _claims(incomplete: str) -> list[str]:
    """Returns the names of the built-in claims that start with the given text, for shell completion."""
    from ..studies.study import claim_names

    return [name for name in claim_names() if name.startswith(incomplete)]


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


Trusted: TypeAlias = Annotated[
    list[str] | None,
    typer.Option(
        "--trust",
        metavar="MODULE",
        help="Import this Python module, so that the experiment can refer to its code as MODULE:Name. Repeatable.",
        callback=_trusted,
    ),
]
Settings: TypeAlias = Annotated[
    list[str] | None,
    typer.Option("--set", metavar="KEY=VALUE", help="Override an experiment key, such as play.moves=50. Repeatable."),
]
Address: TypeAlias = Annotated[
    str | None,
    typer.Option(
        help="Ray cluster to use, as host:port or auto. By default Ray starts on this machine if it is needed."
    ),
]
CurveAxis: TypeAlias = Annotated[
    Literal["time", "simulated_time", "moves", "bytes", "seconds"] | None,
    typer.Option(
        help="Horizontal axis of the curves (seconds is wall-clock time). By default, a clock that all runs share."
    ),
]
AsJson: TypeAlias = Annotated[bool, typer.Option("--json", help="Print the result as one JSON object.")]
Directory: TypeAlias = Annotated[str, typer.Argument(metavar="RUN", help="Directory or URL of a run.")]
Jobs: TypeAlias = Annotated[
    int | None,
    typer.Option(
        "--jobs", "--concurrency", help="Maximum number of trials that run in parallel. By default, one per CPU."
    ),
]
StudyOut: TypeAlias = Annotated[
    str | None,
    typer.Option("--out", "-o", help="Output directory. If it already holds this study, the study is resumed."),
]


def _changes(settings: Sequence[str] | None, options: Mapping[str, Any]) -> list[str]:
    """Returns the `--set` values, followed by `key=value` for each entry of `options` that is not None."""
    return [*(settings or []), *(f"{key}={json.dumps(v)}" for key, v in options.items() if v is not None)]


def _run_keys(runner: str | None, seed: int | None, moves: int | None, address: str | None) -> dict[str, Any]:
    """Maps the options of `nashgossip run` to the experiment keys that they override."""
    return {"play.runner": runner, "seed": seed, "play.moves": moves, "cluster.address": address}


# --- runs ------------------------------------------------------------------------------------------------------------


@app.command()
def run(
    experiment: Annotated[
        str,
        typer.Argument(
            help="Name of a built-in experiment (see nashgossip list), or a YAML file.",
            autocompletion=_built_in("experiments"),
        ),
    ] = "digits",
    settings: Settings = None,
    runner: Annotated[
        str | None,
        typer.Option(
            help="Engine: rounds (synchronous), virtual (discrete-event simulation), ray (processes or a cluster) or "
            "fleet (vectorised, for very many players)."
        ),
    ] = None,
    seed: Annotated[int | None, typer.Option(help="Random seed. Overrides the seed of the experiment.")] = None,
    moves: Annotated[
        int | None,
        typer.Option(
            min=1, help="Length of the run: rounds, moves per player or mean compute times, depending on the engine."
        ),
    ] = None,
    address: Address = None,
    out: Annotated[
        str | None,
        typer.Option(
            "--out",
            "-o",
            help="Output directory or URL (s3://…), which must not exist yet. By default, a new directory in runs/.",
        ),
    ] = None,
    as_json: AsJson = False,
    modules: Trusted = None,
) -> None:
    """Run an experiment, and compare the result with theory."""
    from ..experiments.loading import load_experiment
    from ..runs.session import new_run

    with terminal(as_json=as_json) as term, contextlib.ExitStack() as stack:
        with term.request():
            changes = _changes(settings, _run_keys(runner, seed, moves, address))
            ready = _prepared(stack, load_experiment(experiment, changes), out)
            directory = stack.enter_context(new_run(ready, out))
        _play(ready, directory, term)


@app.command()
def resume(
    directory: Directory,
    moves: Annotated[
        int | None, typer.Option(min=1, help="New total length of the run. This can extend a finished run.")
    ] = None,
    address: Address = None,
    settings: Annotated[
        list[str] | None,
        typer.Option(
            "--set",
            metavar="observe.KEY=VALUE",
            help="Override an experiment tracker setting. Other keys cannot change.",
        ),
    ] = None,
    as_json: AsJson = False,
    modules: Trusted = None,
) -> None:
    """Resume a run that was interrupted or killed.

    The run continues from its latest checkpoint. A finished run is left unchanged, unless --moves extends it.
    """
    from ..experiments.experiment import ExperimentError
    from ..experiments.loading import load_stored
    from ..runs.run import Run

    with terminal(as_json=as_json) as term, contextlib.ExitStack() as stack:
        with term.request():
            for setting in settings or []:
                if not setting.startswith(("observe.", "observe=")):
                    raise ExperimentError(
                        f"--set {setting}: a resumed run keeps its settings; expected a key of observe"
                    )
            stored = Run.existing(directory)
            stack.enter_context(stored.writing())
            played = stored.experiment.play.moves
            if stored.ended and (moves or played) <= played:
                term.say(
                    f"{stored.path} has ended: {stored.outcome}; nothing was changed. To extend it, give the new "
                    "total length with --moves N"
                )
                term.answer(stored.summary or {})
                return
            changes = _changes(settings, {"play.moves": moves, "cluster.address": address})
            ready = _prepared(stack, load_stored(stored.folder, changes, to_play=True))
        _play(ready, stored, term, resumed=True, changed=moves is not None or bool(settings))


@app.command()
def conclude(directory: Directory, address: Address = None, as_json: AsJson = False, modules: Trusted = None) -> None:
    """Write a run's missing summary and plots from its records.

    Use this if the disk was full, or the process was killed, after the last move.
    """
    from ..experiments.loading import load_stored
    from ..runs.progress import ProgressDisplay
    from ..runs.run import Run
    from ..runs.session import Session

    with terminal(as_json=as_json) as term, contextlib.ExitStack() as stack:
        with term.request():
            stored = Run.existing(directory)
            stack.enter_context(stored.writing())
            changes = _changes(["observe={}"], {"cluster.address": address})  # no trackers
            ready = _prepared(stack, load_stored(stored.folder, changes, to_play=True))
            with ProgressDisplay(term.console) as progress:
                outcome = Session(ready, stored, progress).conclude()
        _show(outcome, ready, stored, term)


def _prepared(stack: contextlib.ExitStack, plan: "Experiment", out: str | None = None) -> "Prepared":
    """Prepares an experiment for a run, and returns it as a `Prepared` object.

    If a Ray session is opened, it stays open until `stack` is closed. `out` is the directory of a new run.
    """
    from ..experiments.prepare import prepare, reading
    from ..runs.trackers import require_observers
    from ..storage.paths import run_path

    require_observers(plan.observe, None if out is None else run_path(out))
    return prepare(plan, stack.enter_context(reading(plan)))


def _play(ready: "Prepared", directory: "Run", term: Terminal, *, resumed: bool = False, changed: bool = False) -> None:
    """Plays an experiment to its end, and prints the results.

    If the run fails or is interrupted, the program exits with a message on how to resume the run.

    Arguments:
        directory: the run directory, which this process has locked.
        resumed: whether the run continues from its latest checkpoint.
        changed: whether the settings differ from the stored settings, for example because the run is extended.
    """
    from ...agents import ModelError
    from ...agents.garbage import space_out_collections
    from ...games import Game
    from ...topology.names import trusted
    from ..engines.cluster.errors import StartError, TooLargeError
    from ..runs.checkpointing import Interrupted
    from ..runs.progress import ProgressDisplay
    from ..runs.session import Session
    from ..storage.checkpoints import CheckpointError
    from ..storage.credentials import without_credentials
    from ..storage.growing_table import RecordsError
    from ..storage.paths import StorageError

    def how_to_resume() -> str:
        if not directory.has_records:
            return " before its first record"
        command = " ".join(["nashgossip resume", str(directory.path), *(f"--trust {name}" for name in trusted())])
        return f"; the records so far are in {directory.path}; resume with: {command}"

    def abandon() -> None:
        term.console.show_cursor()  # the progress bar hides it
        with contextlib.suppress(typer.Exit):
            term.fail(f"interrupted{how_to_resume()}", INTERRUPTED)
        os._exit(INTERRUPTED)

    if isinstance(ready.game, Game):
        space_out_collections(len(ready.game.specs))
    with ProgressDisplay(term.console) as progress:
        session = Session(ready, directory, progress, abandon)
        if resumed:
            with term.request():
                session.restore(changed=changed)
        try:
            outcome = session.play()
        except ModelError as error:
            for note in getattr(error, "__notes__", ()):
                term.say(without_credentials(note), "dim")
            term.fail(f"{error}{how_to_resume()}", 1)
        except (StartError, StorageError) as error:
            term.fail(str(error), 2 if isinstance(error, TooLargeError) else 1)
        except (TooLargeError, CheckpointError, RecordsError) as error:
            term.fail(str(error), 2)
        except (KeyboardInterrupt, Interrupted):
            term.fail(f"interrupted{how_to_resume()}", INTERRUPTED)
        except Exception as error:
            if isinstance(error, ValueError) and not directory.has_records:  # e.g. a model that cannot be built
                term.fail(str(error), 2)
            logging.getLogger(__name__).debug("the run failed", exc_info=True)
            when, then = ("", how_to_resume()) if directory.has_records else (how_to_resume(), "")
            term.fail(f"the run failed{when}: {type(error).__name__}: {error}{then}", 1)
    _show(outcome, ready, directory, term)


def _show(outcome: "Outcome", ready: "Prepared", directory: "Run", term: Terminal) -> None:
    """Writes the plots of a run, and prints its results."""
    from ..reports.figures import draw_run
    from .printing import player_table, run_summary

    pictures: Sequence[Any] = ()
    try:
        pictures = draw_run(outcome, directory.path)
    except Exception as error:  # A failed plot is only a warning, because all other results have been written.
        term.say(f"no figure: {type(error).__name__}: {error}", "yellow")
    term.answer(outcome.summary(), [run_summary(outcome), "", player_table(outcome, term.width), ""])
    term.console.print(f"written to {directory.path}: records, summary.json, players.json")
    for picture in pictures:
        term.say(f"figure: {picture}")
    if ready.plan.audit.batches:
        term.say(f"next: nashgossip audit {directory.path}")
    if not directory.ended:
        term.fail(f"free disk space, then run: nashgossip conclude {directory.path}", 1)


# --- studies ---------------------------------------------------------------------------------------------------------


@app.command()
def study(
    source: Annotated[
        str,
        typer.Argument(
            metavar="FILE",
            help="A built-in study or experiment, a YAML file, or the directory of a study to resume.",
            autocompletion=_built_in("studies", "experiments"),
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
) -> None:
    """Run a parameter sweep with several seeds, and rank the settings.

    To resume a study, give its directory. Finished trials (one setting with one seed) are not repeated.
    """
    from ..experiments.plain_yaml import read_yaml
    from ..runs.progress import ProgressDisplay
    from ..studies import figures, results
    from ..studies.metrics import StudyMetricError
    from ..studies.run import study as play_study
    from ..studies.study import StudyError
    from .printing import claim_table, study_table

    total = done = failed = 0

    def on_start(path: Any, finished: int, pending: int) -> None:
        nonlocal total
        total = pending
        already = "" if not finished else f", {finished if pending else 'all'} are finished already"
        progress.say(f"{finished + pending} trials in {path}{already}")
        if pending:
            progress(0, total, f"0 of {total} trials")

    def on_trial(row: dict[str, Any]) -> None:
        nonlocal done, failed
        done += 1
        if row["outcome"] == results.FAILED:
            failed += 1
            progress.say(f"trial {row['trial']} failed: {row['error']}", warning=True)
        progress(done, total, f"{done} of {total} trials" + (f", {failed} failed" if failed else ""))

    with terminal(as_json=as_json) as term:
        try:
            with term.request():
                changes = [*(settings or []), *map(varying, vary or [])]
                names = [name for name in measure or [] if not name.startswith("{")]
                changes += [f"measure.{name}" if "=" in name else f"measure.{name}={{}}" for name in names]
                mappings = [read_yaml(text) for text in measure or [] if text not in names]
                try:
                    with ProgressDisplay(term.console) as progress:
                        result = play_study(
                            source,
                            out=out,
                            settings=changes,
                            measure=mappings,
                            objective=objective,
                            seed=seed,
                            jobs=jobs,
                            address=address,
                            on_start=on_start,
                            on_trial=on_trial,
                        )
                except StudyMetricError as error:
                    term.fail(str(error), 1)
        except KeyboardInterrupt as error:
            term.fail(f"interrupted; {str(error) or 'nothing was played'}", INTERRUPTED)
        parts: list[Any] = []
        if result.file.claim is not None:
            parts += [f"{result.file.claim.says}\n({result.file.claim.source})\n", claim_table(result), result.verdict]
        if result.answer is not None and (result.file.claim is None or result.file.objective is not None):
            parts.append(result.answer)
        if len(result.points):
            parts.append(study_table(result, term.width))
        term.answer(result.summary(), parts)
        curves = "" if result.curves is None else ", curves.parquet"
        term.say(f"written to {result.path}: table.parquet, points.parquet{curves}")
        for name in result.figures:
            try:
                files = figures.draw_study(result, [name])
                for file in files:
                    term.say(f"figure: {file}")
                if not files and name in result.file.figures:
                    term.say(f"no figure {name}: no trial has values for it", "yellow")
            except StudyError as error:  # A failed plot is only a warning, because all trials have been played.
                term.say(f"no figure {name}: {error}", "yellow")
    if result.failed:
        raise typer.Exit(1)


def varying(text: str) -> str:
    """Converts `--vary KEY=A,B,…` to a study setting. The values may also be a YAML list or a distribution.

    >>> varying("alpha.self_weight=0.1,0.3"), varying("play.samples={randint: [10, 99]}")
    ('vary.alpha.self_weight=[0.1,0.3]', 'vary.play.samples={randint: [10, 99]}')
    """
    key, equals, values = text.partition("=")
    if not equals:
        from ..studies.study import StudyError

        raise StudyError(
            f"--vary {text!r} has no '='; expected a key and its values, such as alpha.self_weight=0.1,0.3"
        )
    return f"vary.{key.strip()}=" + (values if values.lstrip().startswith(("[", "{")) else f"[{values}]")


@app.command()
def reproduce(
    claim: Annotated[
        str | None,
        typer.Argument(
            help="Name of a built-in published claim. Omit it to list the claims.",
            autocompletion=_claims,
        ),
    ] = None,
    settings: Annotated[
        list[str] | None,
        typer.Option(
            "--set",
            metavar="KEY=VALUE",
            help="Override a key of the experiment or the study, such as scale=paper. Repeatable.",
        ),
    ] = None,
    jobs: Jobs = None,
    out: StudyOut = None,
    as_json: AsJson = False,
) -> None:
    """Test a published claim, and compare the claimed and measured results."""
    from ...topology import require_name
    from ..studies.study import claim_names

    if claim is None:
        for name, says in claim_names().items():
            typer.echo(f"{name:20s}{says}")
        return
    with terminal() as term, term.request():
        require_name("claim", claim, claim_names())
    study(claim, settings=settings, jobs=jobs, out=out, as_json=as_json)


# --- jobs ------------------------------------------------------------------------------------------------------------


@app.command()
def bench(
    tasks: Annotated[
        list[str] | None, typer.Option("--task", metavar="NAME", help="Play only this task. May be repeated.")
    ] = None,
    method: Annotated[
        Path | None,
        typer.Option(metavar="FILE", help="Run this Python file, and play its METHOD beside the recorded results."),
    ] = None,
    against: Annotated[
        Path | None, typer.Option(metavar="FILE", help="A results.json to show in place of the recorded results.")
    ] = None,
    jobs: Jobs = None,
    out: Annotated[
        Path | None, typer.Option("--out", "-o", help="The output directory. An unfinished benchmark in it is resumed.")
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Run the benchmark, which compares the game, local training, parameter averaging or your own method.

    The tasks are census, hospitals, adult, digits, mixed-models, byzantine and slow-network; see docs/benchmark.md.
    """
    from ..bench.outputs import warnings_of
    from ..bench.run import run_benchmark
    from ..runs.progress import ProgressDisplay
    from .bench import benchmark_parts

    with terminal(as_json=as_json) as term:
        try:
            with term.request(), ProgressDisplay(term.console) as progress:
                results, folder = run_benchmark(
                    tasks or (), method=method, against=against, out=out, jobs=jobs, on_progress=progress
                )
        except KeyboardInterrupt as error:
            term.fail(f"interrupted; {str(error) or 'nothing was played'}", INTERRUPTED)
        term.answer(results.model_dump(mode="json"), benchmark_parts(results))
        for warning in warnings_of(results):
            term.say(f"warning: {warning}", "yellow")
        term.say(f"written to {folder} after {results.about['seconds']} s: table.csv, report.html, results.json")
    own = [row for row in results.rows if method is None or row.method == method.stem]
    if not own or any(row.failed for row in own):
        raise typer.Exit(1)


@app.command(context_settings={"allow_interspersed_args": False})
def slurm(
    context: typer.Context,
    command: Annotated[
        list[str],
        typer.Argument(
            metavar="COMMAND…",
            help="The command to run in the job (run, resume, study or reproduce), with its arguments.",
        ),
    ],
    nodes: Annotated[int, typer.Option(min=1, help="Number of nodes.")] = 1,
    cpus: Annotated[int, typer.Option(min=1, help="CPUs on each node.")] = 1,
    gpus: Annotated[int, typer.Option(min=0, help="GPUs on each node.")] = 0,
    memory: Annotated[str | None, typer.Option(help="Memory on each node, such as 16G.")] = None,
    time: Annotated[
        str,
        typer.Option(help="Time limit of the job. Before it is reached, the job saves its state and requeues itself."),
    ] = "1:00:00",
    sbatch: Annotated[
        list[str] | None,
        typer.Option(metavar="OPTION", help="Pass an option to sbatch, as in --sbatch=--partition=gpu. Repeatable."),
    ] = None,
    script: Annotated[Path | None, typer.Option(help="Script file to write. By default, NAME.sbatch.")] = None,
) -> None:
    """Write a Slurm batch script for a run or a study.

    Give the job options before the command: nashgossip slurm --nodes 2 --cpus 16 run ring --runner ray
    """
    from ...topology import require_name
    from ..slurm.script import Request
    from .slurm import write_job

    with terminal() as term, term.request():
        require_name("command", command[0], ("run", "resume", "study", "reproduce"))
        request = Request(nodes, cpus, gpus, memory, time, sbatch or ())
        group: Any = context.find_root().command
        options = group.get_command(context, command[0]).make_context(command[0], command[1:], context).params
        keys = _run_keys(*map(options.get, ("runner", "seed", "moves", "address"))) if "moves" in options else {}
        settings = [*_changes(options["settings"], keys), *map(varying, options.get("vary") or ())]
        write_job(term, command, options, settings, request, script)


# --- results of a run ------------------------------------------------------------------------------------------------


@app.command()
def report(
    directory: Annotated[
        str, typer.Argument(metavar="RUN", help="Directory or URL of a run or a study, which need not be finished.")
    ],
    out: Annotated[
        str | None,
        typer.Option(
            "--out", "-o", help="File to write. By default, report.html (or story.gif) in the run's directory."
        ),
    ] = None,
    animate: Annotated[
        bool,
        typer.Option("--animate", help="Write an animation (.gif, .webp) of the players' samples instead of a report."),
    ] = False,
    save: Annotated[
        str | None,
        typer.Option(
            metavar="FOLDER",
            help="Also write figures (PDF, SVG, PNG) and tables (CSV, LaTeX) for a paper to this folder.",
        ),
    ] = None,
    axis: CurveAxis = None,
) -> None:
    """Write an HTML report of a run or a study.

    The report is one self-contained file that works offline.
    """
    from ..reports import figures, run_page
    from ..storage.paths import run_path
    from ..studies.page import save_for_paper, write_study_report
    from ..studies.study import StudyError

    with terminal() as term:
        with term.request():
            is_study = (run_path(directory) / "study.yaml").is_file()
            if is_study and animate:
                raise StudyError(f"{directory} is a study, but --animate is for a run; leave it out, or play a run")
            write_page = write_study_report if is_study else run_page.write_report
            file = figures.animate(directory, out) if animate else write_page(directory, out, axis=axis)
            saved = [] if save is None else save_for_paper(directory, save, axis=axis)
        term.say(f"{'animation' if animate else 'report'}: {file}")
        if saved:
            term.say(f"for a paper: {', '.join(each.name for each in saved)} in {save}")


@app.command()
def compare(
    runs: Annotated[
        list[str], typer.Argument(metavar="RUN RUN…", help="Directories or URLs of two or more finished runs.")
    ],
    out: Annotated[
        str | None, typer.Option("--out", "-o", help="Output directory. By default, a new directory in runs/.")
    ] = None,
    axis: CurveAxis = None,
    as_json: AsJson = False,
) -> None:
    """Compare finished runs in a table, plots and an HTML report.

    Runs that differ only in their seed are treated as replicates of one setting.
    """
    from ..studies.compare import compare as side_by_side
    from ..studies.figures import draw_study
    from ..studies.page import write_study_report
    from .printing import study_table

    with terminal(as_json=as_json) as term:
        with term.request():
            comparison = side_by_side(runs, out=out, axis=axis)
            files = [*draw_study(comparison), write_study_report(comparison)]
        term.answer(comparison.summary(), [study_table(comparison, term.width)])
        term.say(f"written to {comparison.path}: {', '.join(file.name for file in files)}, points.parquet")


@app.command()
def watch(
    directory: Annotated[str, typer.Argument(metavar="RUN", help="Directory or URL of a run that has started.")],
    port: Annotated[int, typer.Option(min=0, max=65535, help="Port to listen on. 0 chooses a free port.")] = 0,
    host: Annotated[str, typer.Option(help="Host name or IP address to listen on.")] = "127.0.0.1",
    allowed: Annotated[
        list[str] | None,
        typer.Option(
            "--allow-host",
            metavar="NAME",
            help="Also accept requests for this host name, such as that of a proxy. Repeatable.",
        ),
    ] = None,
    until_end: Annotated[bool, typer.Option("--until-end", help="Stop once the run has ended.")] = False,
) -> None:
    """Serve a live dashboard of a run. Press Ctrl-C to stop the server."""
    from ..reports.live import watch_run

    with terminal() as term, term.request():

        def on_start(address: str) -> None:
            term.say(f"watch: {address}")

        watch_run(directory, host=host, port=port, hosts=allowed or (), until_end=until_end, on_start=on_start)


@app.command()
def audit(
    directory: Annotated[
        str,
        typer.Argument(
            metavar="RUN", help="Directory or URL of a run that kept its messages (--set audit.batches=20)."
        ),
    ],
    shadows: Annotated[
        int,
        typer.Option(help="Number of shadow games that calibrate the likelihood-ratio attack. 0 skips that attack."),
    ] = 32,
    seed: Annotated[int, typer.Option(help="Random seed of the audit.")] = 0,
    as_json: AsJson = False,
    modules: Trusted = None,
) -> None:
    """Measure privacy leakage with membership inference attacks.

    The attacks use the messages that players sent. Results go to audit.json and audit.html in the run's directory.
    """
    from ..audits.audit import audit_run
    from ..audits.page import audit_lines, write_audit
    from ..runs.progress import ProgressDisplay

    with terminal(as_json=as_json) as term:
        with term.request():
            with ProgressDisplay(term.console) as progress:
                result = audit_run(directory, shadows=shadows, seed=seed, on_step=progress)
            files = write_audit(directory, result)
        for line in audit_lines(result):
            term.say(line)
        term.say(f"written: {', '.join(map(str, files))}")
        term.answer(result.figures())


@app.command()
def generate(
    directory: Directory,
    out: Annotated[
        Path,
        typer.Option(help="File to write (.csv, .tsv, .xlsx, .parquet, .jsonl), or a folder for images and texts."),
    ],
    player: Annotated[
        str | None, typer.Option(help="Player whose model generates the rows. By default, all players.")
    ] = None,
    rows: Annotated[int, typer.Option(min=1, help="Number of rows to generate per player.")] = 1000,
    seed: Annotated[int, typer.Option(min=0, help="Random seed. The same seed gives the same rows.")] = 0,
    modules: Trusted = None,
    given: Annotated[
        list[str] | None,
        typer.Option(metavar="COLUMN=VALUE", help="Generate only rows with this value in this column. Repeatable."),
    ] = None,
    fill_gaps: Annotated[
        bool, typer.Option("--fill-gaps", help="Fill in cells that would otherwise be missing values.")
    ] = False,
) -> None:
    """Generate synthetic data from the trained models of a run.

    Tables have the columns, categories and units of the original table. The private data is not needed.
    """
    from ..runs.generate import generate as rows_of

    with terminal() as term:
        with term.request():
            cells = dict(one.split("=", 1) for one in given or () if "=" in one)
            if len(cells) < len(given or ()):
                raise ValueError(f"--given is {' '.join(given or ())!r}, expected COLUMN=VALUE, once for each column")
            synthetic = rows_of(directory, player, rows=rows, seed=seed, given=cells, fill_gaps=fill_gaps)
            synthetic.write(out)
        for note in synthetic.notes:
            term.say(note)
        players = "player" if len(synthetic.batches) == 1 else "players"
        term.say(f"{rows:,} rows of each of {len(synthetic.batches)} {players}: {out}")


# --- before a run ----------------------------------------------------------------------------------------------------


@app.command("list")
def list_experiments() -> None:
    """List the built-in experiments and studies."""
    for name, description in built_in_names("experiments").items():
        typer.echo(f"{name:21s} {description}")
    typer.echo("\nStudies, for `nashgossip study`:")
    for name, description in built_in_names("studies").items():
        typer.echo(f"{name:21s} {description}")


@app.command()
def data(
    source: Annotated[
        str,
        typer.Argument(
            help="A table, a folder of images or texts, a built-in experiment, a YAML file, or a run.",
            autocompletion=_built_in("experiments"),
        ),
    ],
    label: Annotated[str | None, typer.Option(metavar="COLUMN", help="Column that holds the class label.")] = None,
    player: Annotated[
        str | None, typer.Option(metavar="COLUMN", help="Column that assigns each row to a player.")
    ] = None,
    drop: Annotated[list[str] | None, typer.Option(metavar="COLUMN", help="Column to leave out. Repeatable.")] = None,
    settings: Settings = None,
    as_json: AsJson = False,
    modules: Trusted = None,
    draft: Annotated[
        bool, typer.Option("--draft-schema", help="Print a draft of the table's schema as YAML, for you to review.")
    ] = False,
) -> None:
    """Show how a data set is parsed and split among the players.

    The output lists column types, omitted columns and row counts. No rows are printed, and no model is trained.
    """
    from ..experiments.data_view import view_data, view_file
    from ..experiments.experiment import ExperimentError
    from ..experiments.loading import experiment_names, load_experiment, load_stored
    from ..experiments.schema_draft import draft_schema
    from ..storage.paths import run_path
    from .printing import data_parts

    changes = _changes(settings, {"data.label": label, "data.player": player, "data.drop": drop or None})
    output = sys.stdout
    with terminal(as_json=as_json) as term:
        with term.request():
            if (run_path(source) / "experiment.yaml").is_file():  # the source is a run directory
                view = view_data(load_stored(run_path(source), changes, needs=("data.", "topology.")))
            elif source in experiment_names() or Path(source).suffix.lower() in (".yaml", ".yml"):
                view = view_data(load_experiment(source, changes, to_play=False))
            elif Path(source).exists():
                view = view_file(source, changes)
            else:
                raise ExperimentError(f"there is no file {source}, and no built-in experiment of this name")
            text = draft_schema(view) if draft else None
        if text is None:
            term.answer(view.as_json(), data_parts(view))
        else:  # bypass the console, which would wrap and style the text
            typer.echo(json.dumps({"schema": text}) if as_json else text.encode(), file=output)


def _design_option(metavar: str, text: str, *names: str) -> Any:
    return typer.Option(*names, metavar=metavar, help=text, rich_help_panel="With --optimise")


@app.command()
def topology(
    source: Annotated[
        str,
        typer.Argument(
            help="A built-in experiment, a YAML file, or a graph file.", autocompletion=_built_in("experiments")
        ),
    ],
    settings: Settings = None,
    address: Address = None,
    directed: Annotated[
        bool | None,
        typer.Option(help="Read the edges of a graph file as directed or as undirected. By default, the file decides."),
    ] = None,
    as_json: AsJson = False,
    modules: Trusted = None,
    target_error: Annotated[
        float | None,
        typer.Option(
            metavar="RMS",
            help="Show how many rows per message are needed to stay within this distance of the equilibrium.",
        ),
    ] = None,
    optimise: Annotated[
        bool,
        typer.Option(
            "--optimise",
            "--optimize",
            help="Search for the weights with the lowest predicted error, and write the graph to a file.",
        ),
    ] = False,
    objective: Annotated[
        str | None,
        _design_option(
            "own|pooled", "Measure each player's error against its own distribution (default) or the pooled one."
        ),
    ] = None,
    max_neighbours: Annotated[int | None, _design_option("K", "Maximum number of incoming edges per player.")] = None,
    heterogeneity: Annotated[
        float | None, _design_option("VARIANCE", "Variance of the players' true means. By default, it is estimated.")
    ] = None,
    row_variance: Annotated[
        float | None,
        _design_option("VARIANCE", "Variance of one private row. By default, that of the exponential family."),
    ] = None,
    out: Annotated[
        Path | None, _design_option("FILE", "File to write. By default, NAME-optimised.graphml.", "--out", "-o")
    ] = None,
) -> None:
    """Show a graph's spectral gap and predicted convergence, or optimise it.

    If players join or leave, the output lists each change and then describes the final graph.
    """
    from .topology import describe_topology, optimise_topology

    changes = _changes(settings, {"cluster.address": address})
    design = {
        "objective": objective,
        "max_neighbours": max_neighbours,
        "heterogeneity": heterogeneity,
        "row_variance": row_variance,
    }
    options = {name: value for name, value in design.items() if value is not None}
    with terminal(as_json=as_json) as term:
        if optimise and target_error is not None:
            term.fail(
                "--target-error cannot be combined with --optimise; optimise first, then use it on the new graph", 2
            )
        elif optimise:
            optimise_topology(term, source, changes, out, options)
        elif options or out is not None:
            term.fail(f"--{next(iter(options), 'out').replace('_', '-')} is an option of --optimise; add that", 2)
        else:
            describe_topology(term, source, changes, directed=directed, full=as_json, target_error=target_error)
