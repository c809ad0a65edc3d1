"""The implementation of `nashgossip slurm`, which checks a command and writes its batch script."""

import os
import shlex
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ...topology import require_name
from ...topology._support.names import trusted
from ..engines.cluster.session import named_while
from ..experiments.conditions import require_effect, require_game, require_play, review_settings
from ..experiments.drafting.file_kinds import names_data
from ..experiments.engine_settings import engine_uses
from ..experiments.experiment import Experiment, ExperimentError
from ..experiments.files.inputs import SEARCH
from ..experiments.files.loading import load_experiment
from ..runs.run import Run
from ..slurm.job import Work
from ..slurm.preloading import preload
from ..slurm.script import Request, batch_script
from ..storage.file_names import readable
from ..storage.paths import run_path
from ..studies.checks.problems import reporting_all_problems
from ..studies.definition.drafting import names_study_data
from ..studies.definition.inputs import study_search
from ..studies.definition.loading import claim_names, load_study, study_names
from ..studies.definition.study_file import StudyError
from ..studies.directory import new_study_folder, require_place
from ..studies.planning.trials import plan_trials
from .terminal import Terminal


@dataclass(frozen=True)
class _Checked:
    """The result of checking the command of a Slurm job.

    `directory` is the output directory of the command, or None if a new directory must be created. `plans` are the
    experiments that the command plays.
    """

    name: str
    directory: str | None
    plans: Iterable[Experiment]
    ray: bool = True
    resumable: bool = True


def write_job(
    term: Terminal,
    command: Sequence[str],
    options: Mapping[str, Any],
    settings: Sequence[str],
    request: Request,
    script: Path | None,
    *,
    load: bool = True,
) -> None:
    """Checks a `nashgossip` command, and writes its Slurm batch script.

    Arguments:
        command: the arguments of `nashgossip`, beginning with `run`, `resume`, `study` or `reproduce`.
        options: the parsed arguments and options of the command.
        settings: the command's overrides of the experiment or the study, as `key=value`.
        script: the file to write. By default, the file is in the current directory and is named after the run or study.
        load: whether to load the data, and to download what the job needs; see `preload`.
    """
    is_study = command[0] in ("study", "reproduce")
    if options.get("address") not in (None, "auto"):
        raise ValueError(f"--address is {options['address']!r}, but a job starts its own cluster; leave it out")
    if script is not None and script.exists():
        raise ValueError(f"{script} exists already; choose another --script, or remove it")
    if not os.access(folder := (script or Path("script")).parent, os.W_OK):
        raise ValueError(f"the script cannot be written to {folder.absolute()}; choose another --script")
    checked = _check_study(options, settings) if is_study else _check_run(options, settings)
    if request.nodes > 1 and not checked.ray:
        raise ValueError(
            f"--nodes is {request.nodes}, but this run is played in one process; add --runner ray, and "
            "--set play.clock=simulated for the results of virtual"
        )
    if load:
        with named_while("loading the data and models; --no-load skips this", term.say):
            preload(checked.plans, lambda warning: term.say(f"warning: {warning}", "yellow"))
    if command[0] == "run" and checked.directory is not None:
        Run(checked.directory)  # This raises an error if the directory is already in use.
    directory, first = checked.directory, list(command)
    if directory is None:  # Every start of the job must find the same directory.
        directory = str(new_study_folder(checked.name) if is_study else Run.fresh(checked.name).path)
        first += ["--out", directory]
    later = first if command[0] == "resume" else ["study" if is_study else "resume", directory, *_kept(options)]
    if command[0] == "run" and not isinstance(run_path(directory), Path):
        # A run at a URL does not store the user's consent to remote trackers, so the settings are passed again.
        later += [f"--set={setting}" for setting in settings if setting.startswith(("observe.", "observe="))]
    name = readable(run_path(directory).name) or "nashgossip"
    text = batch_script(name, request, Work(directory, checked.ray, first, later), resumable=checked.resumable)
    script = script or _unused(name)
    script.write_text(text, "utf-8")
    if not checked.resumable:
        term.say("warning: this engine saves no checkpoints, so the run must end within the time limit", "yellow")
    term.say(f"the job writes to {directory}; read {script}, then submit it with:")
    term.answer({}, [f"sbatch {shlex.quote(str(script))}"])


def _check_run(options: Mapping[str, Any], settings: Sequence[str]) -> _Checked:
    resumed = options.get("directory")
    source = options["experiment"] if resumed is None else Run.existing(resumed).folder / "experiment.yaml"
    if names_data(str(source)):
        raise ExperimentError(
            f"{source} is data, but a job needs an experiment file; `nashgossip run` writes one for it"
        )
    experiment = load_experiment(source, list(settings), to_play=False)
    _require_own_cluster(experiment)
    load_experiment(source, list(settings))  # This raises an error for remote trackers that the user has not allowed.
    require_game(experiment)
    require_play(experiment)
    if resumed is None:
        require_effect(review_settings(experiment))
    plans = [experiment] if resumed is None else []  # The inputs of a resumed run were loaded when it began.
    uses_ray, saves = engine_uses(experiment, "cluster"), engine_uses(experiment, "play.checkpoint_seconds")
    return _Checked(experiment.name, resumed or options.get("out"), plans, uses_ray, saves)


def _require_own_cluster(experiment: Experiment) -> None:
    if engine_uses(experiment, "cluster") and experiment.cluster.address not in (None, "auto"):
        raise ExperimentError(
            f"cluster.address is {experiment.cluster.address!r}, but a job starts its own cluster; add --address auto"
        )


def _check_study(options: Mapping[str, Any], settings: Sequence[str]) -> _Checked:
    if "claim" in options:
        require_name("claim", options["claim"] or "", claim_names())
    source, out = options.get("claim") or options["source"], options["out"]
    if names_study_data(source):
        raise StudyError(f"{source} is data, but a job needs a study file; `nashgossip study` writes one for it")
    written = load_study(source, settings)
    experiments: list[Experiment] = []
    with reporting_all_problems(source, written):
        file, (search, _) = written.whole(), study_search(source, written, None)
        plan_trials(file, file.base() | {SEARCH: vars(search)}, experiments.append)
    if out is not None:
        require_place(run_path(out))
    elif (run_path(source) / "study.yaml").is_file():
        out = source
    if out is not None and out != source and (run_path(out) / "study.yaml").is_file():
        raise ValueError(f"{out} holds a study already; choose another --out, or resume it with: study {out}")
    is_changed = settings or any(options.get(key) for key in ("measure", "objective", "target_pooled"))
    if out == source and (is_changed or options["seed"] is not None):
        raise ValueError(f"a job resumes the study in {out} as it was begun; leave out the options that change it")
    if out != source and source not in study_names():
        require_effect(*map(review_settings, experiments))
    return _Checked(file.name, out, experiments)


def _kept(options: Mapping[str, Any]) -> list[str]:
    """Returns the command-line options that must be repeated when a job is resumed.

    The directory of a run or study does not store these options.
    """
    jobs = [] if options.get("jobs") is None else ["--jobs", str(options["jobs"])]
    versus = [f"--versus={setting}" for setting in options.get("versus") or ()]
    return [*jobs, *versus, *(f"--trust={module}" for module in trusted()), *(["--json"] if options["as_json"] else [])]


def _unused(name: str) -> Path:
    """Returns the first unused path in the series `NAME.sbatch`, `NAME-1.sbatch` and so on."""
    path, number = Path(f"{name}.sbatch"), 0
    while path.exists():
        number += 1
        path = Path(f"{name}-{number}.sbatch")
    return path
