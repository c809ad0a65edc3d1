"""The metrics and the sentences that an `Outcome` offers."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, final

from ...games.game import titles_of, with_titles
from ..convergence.mmd.source_shares import SourceShares
from ..evaluation.player_outcome import titles_in
from ..scoring.gain_summary import summarise_gains
from ..scoring.player_scores import PlayerScore, with_population_columns
from ..scoring.run_results import RunResults
from .building import counted_scores, final_answer
from .columns import MOST_PLAYERS, OPTIONAL_COLUMNS, RUN_COLUMNS, examined_players, outcome_rows
from .content import Answer, constant_note
from .ending import agreement_with_theory, ending_sentence, quotes_reason
from .findings import sources_note
from .frames import sources_frame
from .in_python import as_html, as_text, titled_texts
from .label_flow import label_flow
from .model_names import generator_names, has_predictor, model_names
from .scores.comparisons import all_comparisons
from .scores.coverage import missing_scores, personal_sentence
from .scores.gain_sentences import gain_headline

_SECTIONS = ("honest_error", "consensus", "mmd", "pooled")
"""The sections that a summary has only if they apply."""


@final
@dataclass(frozen=True, eq=False)
class Presentation:
    """Presents the results of a run. `Outcome` documents the members that it takes from here."""

    run: RunResults

    def gain(self) -> dict[str, Any]:
        """Returns the section `gain` of the summary."""
        return summarise_gains(examined_players(self.run), self.run.cares_about)

    def figures(self) -> dict[str, Any]:
        """Returns the metrics of the run by name."""
        absent = tuple(f"{name}." for name in _SECTIONS if getattr(self.run, name) is None)
        columns = [column for column in RUN_COLUMNS if not column.name.startswith(absent)]
        figures = {column.name: column.read(self.run) for column in columns}
        return {name: value for name, value in figures.items() if value is not None or name not in OPTIONAL_COLUMNS}

    def player_rows(self) -> list[dict[str, Any]]:
        """Returns the content of `players.json`."""
        return outcome_rows(examined_players(self.run)[:MOST_PLAYERS])

    def players_frame(self) -> Any:
        """Returns a pandas frame with a row for each player, and with empty columns last."""
        import pandas as pd

        rows = outcome_rows(self.run.players)
        frame = with_titles(pd.DataFrame(with_population_columns(rows)), titles_in(rows))
        return frame[sorted(frame, key=lambda name: bool(frame[name].isna().all()))]

    def sources_frame(self) -> Any:
        """Returns the table `sources` as a pandas frame."""
        sources = self.run._sources
        return sources_frame(sources.columns() if isinstance(sources, SourceShares) else None, sources_note(sources))

    def ending(self) -> str:
        """Returns the sentence on how the run ended."""
        return ending_sentence(self.run)

    def headline(self) -> str:
        """Returns the sentences on how the run ended, and on the gains over training alone."""
        players = examined_players(self.run)
        rows = []
        if any(player.constant_answer or (player.gains and player.gains.measured) for player in players):
            rows = self.run._player_rows if len(players) <= MOST_PLAYERS else outcome_rows(players)
        scores = all_comparisons(counted_scores(rows, self.run.measurements, ()), self.run.cares_about)
        gains = gain_headline(scores, self.run.cares_about, titles_in(rows))
        return " ".join(filter(None, (*self._status().values(), gains, constant_note(scores, names_rows=True))))

    def text(self) -> str:
        """Returns the headline, the results and the warnings, one per line."""
        return as_text(self.headline(), titled_texts(self.answer(), self.model_names()))

    def html(self, png: bytes | None) -> str:
        """Returns the same for a notebook, with a plot if there is one."""
        return as_html(self.headline(), titled_texts(self.answer(), self.model_names()), png)

    def answer(self, driver_scores: Iterable[PlayerScore] = ()) -> Answer:
        """Returns the answer that the run will have once its results are stored."""
        examiner = self.run.examiner
        return final_answer(
            {**self.run.summary(), "undelivered": self.run.last.undelivered},
            self.diagnosis_values(),
            self.run._player_rows,
            counted_scores(self.run._player_rows, self.run.measurements, driver_scores),
            self.run.clock,
            exchange=examiner and examiner.game.exchange,
            black_boxes=examiner is not None and any(spec.traits for spec in examiner.game.specs.values()),
        )

    def diagnosis_values(self) -> dict[str, Any]:
        """Returns the content of `diagnosis.json`."""
        diagnosis = self.run.diagnosis
        return {
            "outcome": diagnosis.outcome,
            "headline": self.headline(),
            "status": self._status(),
            "status_has_sources": self.run._reason_has_sources and quotes_reason(self.run),
            "theory": agreement_with_theory(self.run),
            "flow": self._flow(),
            "reasons": list(diagnosis.reasons),
            "signatures": [{**vars(sign), "players": [str(p) for p in sign.players]} for sign in diagnosis.signatures],
            "warnings": list(self._warnings()),
            "sender_scores": None if diagnosis.senders is None else diagnosis.senders.scores.tolist(),
        }

    def _flow(self) -> str | None:
        """Describes what the edges carry, if the players model different variables."""
        game = None if self.run.examiner is None else self.run.examiner.game
        if game is None or len({frozenset(spec.variables.names) for spec in game.specs.values()}) == 1:
            return None
        flow = label_flow(game)
        return None if flow is None else flow.description()

    def _warnings(self) -> Iterator[str]:
        """Yields the warnings that the other stored results do not imply."""
        titles = titles_of(self.run.graph)
        for player, why in self.run.aside.items():
            yield f"player {titles.get(str(player), player)} was set aside, and the others continued: {why}"
        # Predictions assume honest players and fully expressive models. The headline reports the effect of others.
        if self.run.honest_error is not None or self.run.mmd is not None:
            return
        for comparison in self.run.diagnosis.comparisons:
            if comparison.verdict == "disagrees":
                yield f"prediction and measurement disagree; {comparison.sentence}"
            elif comparison.verdict != "agrees":
                yield comparison.sentence

    def _status(self) -> dict[str, str]:
        """Returns the opening sentences of the headline by topic."""
        players = examined_players(self.run)
        sentences = {
            "ending": self.ending(),
            "personal": personal_sentence(players, generators=not self.run.diagnosis.by_quality),
            "missing": missing_scores(players),
        }
        return {topic: text for topic, text in sentences.items() if text}

    def model_names(self) -> dict[str, str]:
        """Returns the `model_names`. An outcome does not keep the model of a `FleetGame`."""
        if self.run.examiner is None:
            return {}
        game = self.run.examiner.game
        personal = [player.personal for player in self.run.players]
        return model_names(generator_names(game), personal, game.exchange, predicts=has_predictor(game))
