"""Makes the small runs, studies and audits that a release stores, with the command line of any version."""

import os
import shutil
import signal
import subprocess
from pathlib import Path

RING = ["ring", "--set", "topology.arguments={n: 4}", "--set", "model.dimension=2", "--set", "play.samples=10"]
SLOW = ["--set", "play.checkpoint_seconds=0.01", "--set", "play.moves=1000000"]
"""Never ends before it is killed."""

FINISHED = {
    "rounds": [*RING, "--set", "play.moves=12"],
    "virtual": [*RING, "--runner", "virtual", "--set", "play.moves=12"],
    "ray": [*RING, "--runner", "ray", "--set", "play.moves=12", "--set", "play.rate=50"],
    "fleet": [*RING, "--runner", "fleet", "--set", "play.moves=12"],
    "audited": [*RING, "--set", "play.moves=12", "--set", "audit.batches=3"],
}
"""Name → arguments of `run`."""

KILLED = {
    "killed-rounds": [*RING, *SLOW],
    "killed-virtual": [*RING, *SLOW, "--runner", "virtual"],
    "killed-tables": ["tables", *SLOW, "--runner", "virtual", "--set", "play.samples=10"],
    "killed-hospitals": ["hospitals", *SLOW, "--runner", "virtual", "--set", "play.samples=10"],
    "killed-ray": [*RING, *SLOW, "--runner", "ray", "--set", "play.rate=50"],
    "killed-ray-rounds": [*RING, *SLOW, "--runner", "ray", "--set", "play.mode=synchronous", "--set", "play.workers=2"],
}


def command(python, *arguments):
    return [str(python), "-m", "nashgossip.runners", *map(str, arguments)]


def record_runs(folder, python):
    """Fills a folder with a directory for each run and study.

    Arguments:
        folder: made if it is not there.
        python: the interpreter that has the version to record.
    """
    folder = Path(folder)
    folder.mkdir(parents=True, exist_ok=True)
    for name, arguments in FINISHED.items():
        call(command(python, "run", *arguments, "--seed", 3, "--out", folder / name))
    call(command(python, "audit", folder / "audited", "--shadows", 0))
    study = ["study", "ring", "--vary", "alpha.self_weight=0.2,0.5", "--set", "topology.arguments={n: 4}"]
    call(command(python, *study, "--set", "play.moves=5", "--set", "seeds=2", "--jobs", 1, "--out", folder / "study"))
    rounds_are_saved = (folder / "rounds" / "checkpoints").is_dir()
    for name, arguments in KILLED.items():
        saved = name != "killed-rounds" or rounds_are_saved
        kill_once(command(python, "run", *arguments, "--seed", 3, "--out", folder / name), folder / name, saved=saved)
    remove_pictures(folder)


def record_private(folder, python):
    """Makes a folder with one run under a privacy budget, whose noise later versions must keep."""
    folder.mkdir()
    settings = ("topology={generator: ring, arguments: {n: 4}}", "play.moves=6", "play.samples=50")
    words = command(python, "run", "private", "--runner=virtual", "--out", folder / "private")
    call([*words, *(f"--set={one}" for one in settings)])
    remove_pictures(folder)


def record_own(folder, python):
    """Makes a folder with `own_games.py` and its runs, and with the cache in which they keep their data."""
    folder.mkdir()
    shutil.copy(Path(__file__).with_name("own_games.py"), folder)
    environment = {**os.environ, "XDG_CACHE_HOME": str(folder / "cache")}
    words = [python, "-B", "-c", "import own_games; own_games.play()"]
    subprocess.run(words, check=True, capture_output=True, cwd=folder, env=environment)
    shutil.rmtree(folder / "cache" / "nashgossip" / "inputs", ignore_errors=True)  # It has paths of this machine.
    remove_pictures(folder)


def remove_pictures(folder):
    for file in folder.rglob("*.*"):
        if file.suffix in (".png", ".svg", ".html") or file.name == "foretold.parquet":  # large, and only to look at
            file.unlink()


def call(words):
    subprocess.run(words, check=True, capture_output=True)


def kill_once(words, run, *, saved):
    """Plays a run, and kills its process once there are records, and checkpoints if it is to have `saved` some."""
    process = subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    while not (has_records(run) and (has_checkpoints(run) or not saved)):
        if process.poll() is not None:
            raise RuntimeError(f"{' '.join(words)} ended with status {process.returncode} before it could be killed")
        os.sched_yield()
    process.send_signal(signal.SIGKILL)
    process.wait()


def has_records(run):
    """Whether more was written than the names of the columns."""
    return any(file.suffix == ".parquet" or file.stat().st_size > 3000 for file in run.glob("records/run*"))


def has_checkpoints(run):
    """Whether the process has saved some of its play, or on Ray each of its actors."""
    files = [file for file in run.glob("checkpoints/**/*.safetensors") if not file.name.startswith(".")]
    if not (run / "cluster.json").is_file():
        return any(int(file.stem) > 2 for file in files)
    actors = len(list(run.glob("logs/actor-*")))
    common = [file for file in files if file.parent.name == "laboratory"]
    rounds = "mode: synchronous" in (run / "experiment.yaml").read_text("utf-8")
    return bool(common) if rounds else len({file.parent for file in files}) >= actors > 0
