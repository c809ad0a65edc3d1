"""The command `nashgossip study`."""

from typing import Annotated, Any

import typer

from ..options import Address, AsJson, Jobs, StudyOut, Trusted, built_in, varying
from ..terminal import INTERRUPTED, terminal


def study(
    source: Annotated[
        str,
        typer.Argument(
            metavar="FILE",
            help="A built-in study or experiment, a YAML file, or the directory of a study to resume.",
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
            help="Show each setting's difference from the one with this value, with a 95 % interval. Repeatable.",
        ),
    ] = None,
) -> None:
    """Run a parameter sweep with several seeds, and rank the settings.

    To resume a study, give its directory. Finished trials (one setting with one seed) are not repeated. After
    changing a study, give the same --out to reuse its unchanged trials.
    """
    from ...experiments.files.plain_yaml import read_yaml
    from ...runs.progress import ProgressDisplay
    from ...studies import figures, results
    from ...studies.columns.metrics import StudyMetricError
    from ...studies.definition.study_file import StudyError, load_study
    from ...studies.ranking.versus import differences_from, parse_reference
    from ...studies.run import study as play_study
    from ..output.study import claim_table, differences_table, study_table, tuning_table

    total = done = failed = 0
    errors = set[str]()

    def on_start(path: Any, finished: int, pending: int) -> None:
        nonlocal total, done, failed
        total, done, failed = pending, 0, 0
        already = "" if not finished else f", {finished if pending else 'all'} are finished already"
        progress.say(f"{finished + pending} trials in {path}{already}")
        if pending:
            progress(0, total, f"0 of {total} trials")

    def on_trial(row: dict[str, Any]) -> None:
        nonlocal done, failed
        done += 1
        if row["outcome"] == results.FAILED:
            failed += 1
            if row["error"] not in errors:
                progress.say(f"trial {row['trial']} failed: {row['error']}", warning=True)
            errors.add(row["error"])
        progress(done, total, f"{done} of {total} trials" + (f", {failed} failed" if failed else ""))

    with terminal(as_json=as_json) as term:
        try:
            with term.request():
                changes = [*(settings or []), *map(varying, vary or [])]
                names = [name for name in measure or [] if not name.startswith("{")]
                changes += [f"measure.{name}" if "=" in name else f"measure.{name}={{}}" for name in names]
                mappings = [read_yaml(text) for text in measure or [] if text not in names]
                reference = parse_reference(versus, load_study(source, changes)) if versus else {}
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
        parts: list[Any] = [] if result.tuning is None else [tuning_table(result.tuning)]
        if result.file.claim is not None:
            parts += [f"{result.file.claim.says}\n({result.file.claim.source})\n", claim_table(result), result.verdict]
        if result.answer is not None and (result.file.claim is None or result.file.objective is not None):
            parts.append(result.answer)
        if len(result.points):
            parts.append(study_table(result, term.width))
        if differences := differences_from(result, reference):
            parts.append(differences_table(differences, reference))
        term.answer(result.summary() | ({"differences": differences} if versus else {}), parts)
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
