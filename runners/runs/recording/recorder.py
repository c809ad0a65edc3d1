"""Keeps what the steps of a run show, in its directory or, until it has one, in memory."""

from dataclasses import replace
from pathlib import Path
from typing import Any, cast, final

from ....games import Game
from ....games.training_weights import filters_rows
from ...answers.columns import metric_names
from ...convergence.reference.choice import judged_without_equilibrium
from ...convergence.reference.costs import has_hostile, has_private
from ...convergence.trace import Record
from ...engines.observation import Observation, PlayerArrays, mean_column
from ...engines.published import PublishedBatches
from ...experiments.prepare import Prepared
from ...playing import Step
from ...storage.growing_table import Tables
from ..length import position_of
from ..optional_steps import OptionalSteps
from ..record_tables.record_writer import RecordWriter
from ..samples import SHEETS, STORY, Sheet, draw_sheet, sheet_name, written
from ..showing.story import AnimationRecorder
from .history import History, ObservedFile, read_history

_MOST_MEANS = 100_000
"""The largest number of mean parameters, of all players together, that a record without errors stores."""


@final
class Recorder:
    """Writes the records, pictures and texts of a run, and the batches that it keeps for an audit.

    Arguments:
        optional: it reports the pictures and texts that cannot be kept.
        published: the archive to which the engine adds delivered batches, or None.
        earlier: the history with which the run begins, if it continues another one.
    """

    def __init__(
        self, ready: Prepared, optional: OptionalSteps, published: PublishedBatches | None, earlier: History
    ) -> None:
        self._ready = ready
        self._optional = optional
        self.published = published
        if published is not None:
            published.merge(earlier.published)
        self._folder: Path | None = None
        self._writer = self._new_writer(None)
        self._writer.extend(earlier.tables)
        self._files = list(earlier.files)
        self._animation = AnimationRecorder(ready.game, ready.examiner, ready.experiment.play.moves)
        self._has_changing_weights = isinstance(ready.game, Game) and judged_without_equilibrium(ready.game)

    def move_to(self, folder: Path, **resume: Any) -> None:
        """Writes what is in memory into the folder of a run, which also gets all later steps.

        `resume` holds the arguments of `RecordWriter` that keep the stored records of a resumed run.
        """
        tables = self._writer.in_memory()
        self._writer = self._new_writer(folder / "records", **resume)
        self._folder = folder
        self._writer.extend(tables)
        while self._files:
            self._files.pop(0).write(folder)

    @property
    def tables(self) -> Tables:
        """The record tables, for the functions that read them."""
        return self._writer.in_memory() if self._folder is None else self._folder / "records"

    def history(self) -> History:
        """Returns everything that has been recorded."""
        if self._folder is None:
            history = History(self._writer.in_memory(), tuple(self._files))
        else:
            history = read_history(self._folder, cast("Game", self._ready.game))
        return history if self.published is None else replace(history, published=tuple(self.published.batches))

    def write(self, step: Step) -> None:
        """Keeps one step."""
        record = step.record
        observed = step.observed
        self._writer.write(record, means=self._stores_means(record), sendings=observed._sendings)
        if step.measurement is not None:
            self._writer.write_measurement(step.measurement)
        if observed.samples:
            self.keep_samples(observed)
        play = self._ready.experiment.play
        with self._optional.attempt("a frame of the animation is missing"):
            is_last = position_of(play, record.time, record.simulated_time) >= play.moves
            self._keep_sheet(STORY, self._animation.frame(observed, last=is_last))

    def keep_samples(self, observed: Observation) -> None:
        """Keeps the images and texts that players generated for a measurement."""
        examiner = self._ready.examiner
        with self._optional.attempt(f"the sheet of samples at time {observed.time:g} is missing"):
            self._keep_sheet(SHEETS, draw_sheet(observed.time, observed.samples, examiner))
        with self._optional.attempt("the generated texts were not saved"):
            if texts := written(observed.samples, examiner):
                self._keep(ObservedFile.of_texts(observed.time, texts))

    def flush(self) -> dict[str, int]:
        """Synchronises the records and the published batches to disk, and returns the number of rows of each table."""
        self.save_published()
        return self._writer.flush()

    def save_published(self) -> None:
        """Writes the published batches, if the run keeps any and has a folder."""
        if self.published is not None and self._folder is not None:
            self.published.save(self._folder)

    def close(self) -> None:
        """Converts the tables in the folder to their final form."""
        self._writer.close()

    def _new_writer(self, directory: Path | None, **resume: Any) -> RecordWriter:
        game = self._ready.game
        return RecordWriter(
            directory,
            game.players,
            timed=self._ready.engine.traits.wall_clock,
            hostile=has_hostile(game),
            private=has_private(game),
            metrics=metric_names(game),
            means=isinstance(game, Game),
            **resume,
        )

    def _stores_means(self, record: Record) -> bool:
        """Returns whether a record's mean parameters are stored, because convergence is tested on them on resuming."""
        game = self._ready.game
        if self._has_changing_weights:
            return True
        if self._ready.experiment.data.where != "driver":  # Remote models may reveal private rows.
            return False
        if isinstance(record.players, PlayerArrays) or not isinstance(game, Game):
            return False
        if record.errors is not None and not filters_rows(game):
            return False
        return sum(means.size for _, means in mean_column(record.players).groups()) <= _MOST_MEANS

    def _keep_sheet(self, kind: str, sheet: Sheet | None) -> None:
        if sheet is not None:
            self._keep(ObservedFile(sheet.time, sheet_name(sheet, kind), sheet.png))

    def _keep(self, file: ObservedFile) -> None:
        if self._folder is None:
            self._files.append(file)
        else:
            file.write(self._folder)
