"""Measures the accuracy of the player with unlabelled speech in `speech-and-images`: alone, in the game and pooled.

    python benchmarks/speech.py [CASE ...] [--seeds 5]

The cases are `heard` (all speakers occur in training), `unheard` (one speaker is only in the test rows, another one for
each seed), `shuffled` (the pairs are permuted) and `files` (the players read WAV and PNG files from a temporary folder,
and use the default model). The games are played in four rounds.
"""

import argparse
import tarfile
import tempfile
from pathlib import Path

import numpy as np
from PIL import Image

from nashgossip import runners
from nashgossip.games import load_dataset
from nashgossip.games.data.sets.downloads import locate
from nashgossip.runners.experiments.prepare import prepare

SPEAKERS = ("george", "jackson", "lucas", "nicolas", "theo", "yweweler")
ROUNDS = ["play={runner: rounds, moves: 4, samples: 2000, measure: 0, measurements: 2}", "data.where=driver"]
ALONE = ["alpha.self_weight=1.0", "play.moves=1"]
METHODS = {"alone": [*ALONE, "model.players={}"], "game": [], "pooled": [*ALONE, "model.players={}", "data.pool=true"]}

FROM_FILES = """\
name: from-files
topology: {generator: path_graph, arguments: {n: [eye, both, ear]}}
alpha: {self_weight: 0.3}
data:
  holdout: 0.0
  players:
    eye: {source: images, file: images, variable: image}
    both: {source: table, file: pairs.csv}
    ear: {source: audio, file: recordings, variable: speech, test: {file: test}}
"""


def accuracy(experiment: str | Path, settings: list[str], seed: int) -> float:
    """Returns the final test accuracy of the last player, in per cent."""
    run = prepare(runners.load_experiment(experiment, [*ROUNDS, *settings, f"seed={seed}"]))
    outcome = runners.play(run.game, run.engine, seed=seed, moves=run.plan.play.moves, measurements=run.measurements)
    return 100 * float(outcome.measurements[-1].accuracies[-1] or 0)


def settings_of(case: str, seed: int) -> list[str]:
    """Returns the settings of a case."""
    if case == "unheard":
        new = SPEAKERS[seed % len(SPEAKERS)]
        return [f"data.options.speakers={[s for s in SPEAKERS if s != new]}", f"data.test.speakers=[{new}]"]
    return ["data.options.shuffled=true"] if case == "shuffled" else []


def write_files(folder: Path) -> Path:
    """Writes 600 labelled images, 600 unlabelled pairs, 600 unlabelled recordings and the test recordings."""
    load_dataset("fsdd", part="test")  # downloads the archive if necessary
    [archive] = locate("fsdd", {"recordings.tar.gz": None}, "https://github.com")
    mnist = load_dataset("mnist", part="fit", size=14).batch
    unused = [iter(mnist["x"][mnist["label"] == digit]) for digit in range(10)]

    def place(name: str) -> Path:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        return folder / name

    def draw(digit: str, name: str) -> None:
        Image.fromarray(np.rint(255 * next(unused[int(digit)])).astype(np.uint8)).save(place(name))

    pairs = ["image,speech"]
    with tarfile.open(archive) as members:
        for k, member in enumerate(members):
            if not member.name.endswith(".wav") or not (file := members.extractfile(member)):
                continue
            digit, _, take = Path(member.name).stem.split("_")
            if int(take) < 5:
                place(f"test/{digit}/{k}.wav").write_bytes(file.read())
            elif 10 <= int(take) < 20:
                place(f"recordings/{k}.wav").write_bytes(file.read())
                draw(digit, f"images/{digit}/{k}.png")
            elif 20 <= int(take) < 30:
                place(f"pairs/{k}.wav").write_bytes(file.read())
                draw(digit, f"pairs/{k}.png")
                pairs.append(f"pairs/{k}.png,pairs/{k}.wav")
    place("pairs.csv").write_text("\n".join(pairs))
    place("from-files.yaml").write_text(FROM_FILES)
    return folder / "from-files.yaml"


def main() -> None:
    """Prints the mean accuracy of each case and method, with its standard error."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", default=["heard", "unheard", "shuffled", "files"])
    parser.add_argument("--seeds", type=int, default=5)
    arguments = parser.parse_args()
    if unknown := set(arguments.cases).difference(parser.get_default("cases")):
        parser.error(f"unknown case {min(unknown)}")
    for case in arguments.cases:
        with tempfile.TemporaryDirectory() as folder:
            experiment = write_files(Path(folder)) if case == "files" else "speech-and-images"
            for method, settings in METHODS.items():
                scores = [accuracy(experiment, settings + settings_of(case, s), s) for s in range(arguments.seeds)]
                error = f" ± {np.std(scores, ddof=1) / np.sqrt(len(scores)):.1f}" if len(scores) > 1 else ""
                print(f"{case:9} {method:7} {np.mean(scores):.1f}{error}", flush=True)


if __name__ == "__main__":
    main()
