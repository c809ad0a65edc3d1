"""Opening a run, and reading its results, its frames and its models."""

from collections.abc import Hashable
from dataclasses import replace
from datetime import UTC, datetime
from functools import cached_property
from pathlib import Path
from typing import Any, cast

import pyarrow as pa

from ...games.data.spec import OWN_FILES
from ...games.game import Game, titles_of, with_titles
from ...games.model_hooks import users_model
from ...topology._support.plugins import split_reference
from ...topology._support.user_code.identity import accepting_side_effects
from ..answers.building import counted_scores, final_answer
from ..answers.columns import OPTIONAL_COLUMNS, PLAYER_COLUMNS, RUN_COLUMNS
from ..answers.content import Answer
from ..answers.facts import reference_name
from ..answers.frames import SCORE_COLUMNS, score_rows, sources_frame
from ..answers.in_python import as_html, as_text
from ..answers.wording import outcome_label
from ..convergence.measurement import Measurement
from ..engines.clocks import ROUNDS, Clock
from ..evaluation.player_outcome import titles_in
from ..experiments.files.loading import load_stored
from ..scoring.honest_scores import without_scores
from ..scoring.player_scores import PlayerScore, with_population_columns
from ..scoring.resemblance import Resemblance
from ..scoring.table_quality import TableQuality
from ..storage.file_names import readable
from ..storage.formats import status_in, with_caveats
from ..storage.growing_table import RecordsError, read_table
from ..storage.paths import RunPath, new_folder, run_path
from ..storage.stored import Stored, directory_of
from .directory import DRIVER_SCORES, QUALITY, RESEMBLANCE, RunDirectory
from .directory import RunDirectoryError as RunDirectoryError
from .frames import RECORD_FRAMES, record_frame
from .length import position_of
from .provenance import fork_line
from .record_tables.record_schemas import DISTANCE_SCHEMA, EXPECTED_SCHEMA, SOURCE_SCHEMA
from .record_tables.records import read_measurements
from .run_files import RunFiles
from .trained.names import stored_models


class Run(RunFiles):
    """A run in its directory, which may be new, in progress, killed or finished.

    `read_run` and `run_experiment` return a run that has loaded its data, and remains usable if its directory is
    removed. A run that was opened in another way reads each part on first use, and raises `RunDirectoryError` if the
    directory is missing by then. The parts are cached until `refresh` is called.

    A run at a URL is first copied to a local folder.

    Arguments:
        path: a directory that is empty or does not exist yet, as a local path or a URL that fsspec supports. Use
            `Run.existing` to open a run that has started.

    Raises:
        RunDirectoryError: the directory is not empty, or cannot be created. Its contents are not modified.
        StorageError: the storage of the URL cannot be reached with the installed packages.
    """

    def __init__(self, path: RunPath | str) -> None:
        self._directory = RunDirectory.create(run_path(path))

    @staticmethod
    def existing(path: Stored, most: int | None = None) -> Run:
        """Opens a run like `read_run`, but reads each part on first use, so the directory must remain in place."""
        run = Run.__new__(Run)
        run._directory = RunDirectory.open(directory_of(path, "a Run"))
        run._most = most
        return run

    @staticmethod
    def fresh(name: str, parent: Path = Path("runs")) -> Run:
        """Creates a run in a new directory `runs/NAME-TIME`, with a number appended if that name is taken.

        The name is sanitised, so that it cannot lead out of `parent`.
        """
        stamp = f"{readable(name) or 'run'}-{datetime.now(UTC).strftime('%Y%m%d-%H%M%S')}"
        return Run(new_folder(parent, stamp))

    def __repr__(self) -> str:
        return f"<Run in {self.path}: {self.headline}>"

    def __str__(self) -> str:
        """Returns the answer that `nashgossip run` prints, and the path of the report or else of the directory."""
        return as_text(*self._shown())

    def _repr_html_(self) -> str:
        return as_html(*self._shown())

    def _shown(self) -> tuple[str, dict[str, str]]:
        has_report = (self.folder / "report.html").is_file()
        place = {"report": str(self.path / "report.html")} if has_report else {"directory": str(self.path)}
        place = fork_line(self.about) | place
        try:
            answer = self._answer()
        except (RecordsError, RunDirectoryError) as error:  # The headline is still worth showing.
            return self.headline, {"warning": str(error), **place}
        return (self.headline, place) if answer is None else (answer.lead, answer.brief_lines | place)

    def _answer(self) -> Answer | None:
        """Returns the answer from the stored results, or None before the run has ended."""
        if self.summary is None:
            return None
        players = self.players or ()
        return final_answer(
            {**self.summary, "privacy": self._privacy(self.summary), "undelivered": self._undelivered},
            {"status": status_in(self.headline), **(self.diagnosis or {})},
            players,
            counted_scores(players, self.measurements, self._driver_scores),
            self.clock,
            exchange=self.experiment.play.exchange,
            black_boxes=self.experiment.model.family is None,
        )

    def _privacy(self, summary: dict[str, Any]) -> dict[str, Any]:
        """Returns the section `privacy` of the summary, with the sentences on what the budgets do not cover."""
        return with_caveats(summary["privacy"], has_own_files=not self.experiment.data.sources.isdisjoint(OWN_FILES))

    @cached_property
    def _driver_scores(self) -> list[PlayerScore]:
        """The scores that the driver computed after play. Most runs have none."""
        try:
            return [PlayerScore(**row) for row in self._directory.read_json(DRIVER_SCORES, list) or ()]
        except TypeError as error:
            raise RunDirectoryError(f"{self.path / DRIVER_SCORES} is damaged ({error}); remove it") from None

    def _model_names(self) -> dict[str, str]:
        return {} if self.players is None else stored_models(self.experiment, self.players)

    @property
    def _titles(self) -> dict[str, str]:
        """The title of each player by its node. The graph of a game that was built by hand does not hold the sites."""
        return titles_of(self.graph) | titles_in(self.players or ())

    @cached_property
    def measurements(self) -> tuple[Measurement, ...]:
        """The measurements of the players during the run.

        Where it is known, a measurement includes the distance between each player's generated and expected class
        distributions.
        """
        table = read_table(self._directory.require_folder(), "surprises", DISTANCE_SCHEMA)
        measured = read_measurements(self.records)
        if table is None:
            return tuple(measured)
        by_key = {(row["time"], row["player"]): row["total_variation"] for row in table.to_pylist()}
        return tuple(
            replace(m, distance_to_expected=tuple(by_key.get((m.time, str(p))) for p in m.players)) for m in measured
        )

    @cached_property
    def _sources(self) -> pa.Table | None:
        return read_table(self._directory.require_folder(), "sources", SOURCE_SCHEMA)

    def _honest_measurements(self) -> list[Measurement]:
        """Returns the measurements without the scores of the attackers that the results of the run name."""
        return [without_scores(measurement, self._attackers) for measurement in self.measurements]

    @cached_property
    def _attackers(self) -> set[str]:
        return {player["player"] for player in self.players or () if player.get("conduct") is not None}

    @cached_property
    def prediction(self) -> dict[str, Any] | None:
        """The theoretical prediction for the run, or None if the run has not started.

        The dictionary holds the `spectral_radius`, the convergence `rate` per move, and the overall noise floor
        `noise_floor_rms`. The key `floors` maps each player to its own noise floor. For a finished run, these values
        come from a replay of the moves that were made. Otherwise they come from the formulas that were evaluated before
        play.
        """
        before = self._directory.read_json("prediction.json")
        if self.summary is None:
            return before  # type: ignore[no-any-return]
        floors = {player["player"]: player["floor"] for player in self.players or ()}
        has_floors = any(floor is not None for floor in floors.values())  # a game of arrays has none
        return {**self.summary["predicted"], "floors": floors if has_floors else (before or {}).get("floors", {})}

    @cached_property
    def expected(self) -> pa.Table | None:
        """The expected RMS error with a band of 2 standard deviations, or None if it is unknown.

        The columns are `time`, `player` (empty for all players together), `rms`, `low` and `high`. The values are
        computed for the moves that were made, when the run ends.
        """
        return read_table(self._directory.require_folder(), "expected", EXPECTED_SCHEMA)

    @cached_property
    def summary(self) -> dict[str, Any] | None:
        """The metrics of the run, or None before it has ended."""
        summary: dict[str, Any] | None = self._directory.read_json("summary.json")
        if summary is None:
            return None
        for column in RUN_COLUMNS:  # A metric that was not stored is None.
            if not column.name.startswith(OPTIONAL_COLUMNS):
                section, _, key = column.name.rpartition(".")
                (summary.setdefault(section, {}) if section else summary).setdefault(key, None)
        return summary

    @cached_property
    def players(self) -> list[dict[str, Any]] | None:
        """The final metrics of each player, or None before the run has ended."""
        rows = self._directory.read_json("players.json", list)
        names = [column.name for column in PLAYER_COLUMNS if column.written]
        return None if rows is None else [{**dict.fromkeys(names), **player} for player in rows]

    @cached_property
    def diagnosis(self) -> dict[str, Any] | None:
        """The `outcome`, `headline`, `reasons` and `signatures` of the run, or None before it has ended."""
        return self._directory.read_json("diagnosis.json")  # type: ignore[no-any-return]

    @cached_property
    def resemblance(self) -> Resemblance | None:
        """The similarity between the generated table and the real table.

        It is None if the data are not a table, or if the run has not ended.
        """
        stored = self._directory.read_json(RESEMBLANCE)
        return None if stored is None else Resemblance.from_json(stored)

    @cached_property
    def table_quality(self) -> TableQuality | None:
        """The quality report of the generated table.

        It is None if the data are not a table, or if the run has stored no such report.
        """
        stored = self._directory.read_json(QUALITY)
        return None if stored is None else TableQuality.from_json(stored)

    @property
    def outcome(self) -> str | None:
        """How the run ended, as one of `diagnosis.OUTCOMES`, or None before it has ended."""
        return None if self.summary is None else str(self.summary["outcome"])

    @property
    def headline(self) -> str:
        """A short summary of the run, or of its progress if it has not ended."""
        if self.outcome is not None:
            return str((self.diagnosis or {}).get("headline") or f"The outcome is “{outcome_label(self.outcome)}”.")
        if not self.times.any():
            return "The run has not ended; no player has moved yet."
        play = self.experiment.play
        position = position_of(play, self.times[-1], self.run["simulated_time"][-1].as_py())
        return f"The run has not ended: {position / play.moves:.0%} is played."

    @property
    def floor(self) -> float | None:
        """The noise floor: the predicted RMS error of all players together that remains because of sampling noise."""
        return (self.prediction or {}).get("noise_floor_rms")

    @property
    def _learns_weights(self) -> bool:
        """Whether the rule is `learned`. The noise floor then refers to the last weights, unlike the records."""
        rule = self.experiment.alpha.rule
        return rule is not None and split_reference("weighting rule", rule)[0] == "learned"

    @property
    def _reference(self) -> str:
        """The name of the point from which the distances in the run's records are measured."""
        if self._learns_weights:
            return "equilibrium of the first weights"
        return reference_name((self.prediction or {}).get("long_run"))

    def frame(self, name: str = "run") -> Any:
        """Returns one table of the run as a pandas frame. Players have the names of their sites, if they have sites.

        Arguments:
            name: the name of the table. `scores` has one row per `player`, `population` (`own` or `all`) and `metric`,
                with the `score` after the game, the score `alone`, the `gain`, and the `verdict` on its significance.
                `run` has one row per record, with the distance to the equilibrium in `error_rms`, and that to the
                pooled data in `pooled_mean` and `pooled_worst`. `players` has one row per record and player.
                `sources` has the estimated `share` of each `source` in the rows of each `player` at each `time`, and
                the share that is `predicted`. If none can be estimated, it is empty, and a warning gives the reason.
                `outcome` has one row per player, and exists once the run has ended. `weights` holds the weights of the
                players that have a weighting rule, in the columns `time`, `player`, `source` and `weight`.
                If the distance of black-box models was predicted, `run` has the column `predicted_error_rms`.
                In `outcome`, compare `accuracy_own`, `accuracy_own_alone` and `accuracy_own_gain`, or the same columns
                with `all`, and likewise for other metrics. `accuracy` and `gain_accuracy` may refer to different rows.
                Each of your own player metrics is a column of `outcome`, of `players`, and as the mean over the honest
                players, of `run`. It is missing between measurements.
                `messages` has a row whenever a `move` of a `player` used a `message` of a `sender`; see
                docs/reference/runs.md#messages.

        Raises:
            ValueError: there is no such table, or a table of the end is requested before the run has ended.
        """
        import pandas as pd

        if name in RECORD_FRAMES:
            frame = record_frame(name, self._table, {} if name == "run" else self._titles, self._attackers)
            if name == "run" and "mmd" in (self.summary or {}) and self.expected is not None:
                together = self.expected.to_pandas().query("player == ''").set_index("time")["rms"]
                frame["predicted_error_rms"] = frame["time"].map(together.to_dict())
            return frame
        if name == "messages":
            return self._messages()
        if name not in ("outcome", "scores", "sources"):
            names = "run, players, outcome, weights, scores, sources, messages"
            raise ValueError(f"frame is {name!r}, expected one of: {names}")
        if self.players is None:
            raise ValueError(f"the run in {self.path} has not ended, so it has no outcome; use frame 'players'")
        if name == "sources":
            note = (self.summary or {}).get("mmd", {}).get("sources_note")
            return sources_frame(None if self._sources is None else self._sources.to_pydict(), note)
        if name == "scores":
            return pd.DataFrame(score_rows(cast("Answer", self._answer()), self.players), columns=SCORE_COLUMNS)
        return with_titles(pd.DataFrame(with_population_columns(self.players)), self._titles)

    def _messages(self) -> Any:
        from ..experiments.prepare import prepare  # These imports take long, and few runs need them.
        from .recording.message_log import logged_moves, messages_frame, used_messages
        from .recording.snapshot import Lineage

        experiment = self.experiment
        graph = self.graph
        table = self._table("moves")
        if graph is None or table is None or experiment.play.exchange != "data":
            raise ValueError("messages are logged only if players exchange generated rows, and not on fleet")
        lineage = Lineage.read(self.folder, self.about)
        graphs = None
        if experiment.changes.kind != "none" or experiment.changes.events or experiment.changes.events_file:
            ready = prepare(load_stored(self.folder), examined=False)
            graph = cast("Game", ready.game).graph
            graphs = (ready.engine if lineage.origin is None else lineage.origin.engine(ready.engine)).traits.graphs
        logs = logged_moves(table, len(graph))
        used = used_messages(logs, graph, graphs, experiment.gossip, lineage)
        has_rounds = lineage.forks or self.clock == Clock(ROUNDS)
        sites = list(self._titles.values())
        return messages_frame(table, logs, used, sites, experiment.network.compute.average if has_rounds else None)

    @accepting_side_effects()
    def model(self, site: Hashable) -> Any:
        """Returns the trained generator of a player: your own module or object, or else the built-in model.

        `site` is the name of its site, or else of its node. The module that defines your model must be trusted; see
        `topology.trust`. `generate` returns rows in your names and units, and `load_personal` a player's predictor.

        Raises:
            ValueError: the run has stored no models, or has no such player.
        """
        from .trained.stored_models import player_named, stored_players  # It imports the models, which take long.

        player = player_named(site, stored_players(self)[1])
        if player.state is None:
            raise ValueError(f"player {player.title} has learned nothing; choose another one")
        return users_model(player.model())


def read_run(path: Stored, most: int | None = None) -> Run:
    """Reads a run directory. A run in progress is read up to its last complete record.

    The result remains usable if the directory is removed or the working directory changes. Player records that take
    more than 32 MB on disk are the exception, and are read on first use. `Run.existing` reads nothing in advance.

    Arguments:
        path: the directory of a run, its URL, or a `Run` to read again.
        most: the maximum number of records whose player rows are read. It must be at least 2. These records are evenly
            spaced, and include the first and the last. None reads the player rows of all records, which takes about 90
            bytes per player and record.

    Raises:
        RunDirectoryError: the path is not a run directory.
        NewerVersionError: a newer version wrote the run.
        StorageError: the storage of the URL cannot be read.
    """
    return Run.existing(path, most)._load()


def as_run(source: Stored, most: int | None = None) -> Run:
    """Returns a `Run` as it is, with the data that it has loaded, and opens anything else with `Run.existing`."""
    return source if isinstance(source, Run) else Run.existing(source, most)
