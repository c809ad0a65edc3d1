"""States what the privacy budgets of a game do not cover."""

from collections.abc import Iterable, Iterator

from ...topology._support.notes import Note
from ..game import Game
from ..metadata.columns import Column
from ..metadata.inferences import of_columns
from ..model_traits import ModelTraits, unaccounted_methods

REPEATABLE_NOISE = (
    "No privacy guarantee holds, because the noise is repeatable, and whoever knows its seed can verify guessed rows; "
    "for real data leave out privacy.secret=false, or the seed of a Privacy."
)

FAITHFUL = "The rows are declared public, so nothing hides them; for private data set model.release=protected."


def privacy_caveats(game: Game) -> tuple[str, ...]:
    """Returns sentences that state what the players' ε does not cover. Each sentence includes a remedy.

    The sentences come from `Privacy.exclusions`, which an experiment fills in. If a budget lists no exclusions, the
    caveats are derived from the columns of the player's table. The result is empty if there are no caveats.
    """
    sentences: list[str] = []
    for spec in game.specs.values():
        if spec.private is not None:
            if not spec.private.secret:
                sentences.append(REPEATABLE_NOISE)
            sentences += spec.private.exclusions or inferred_columns(spec.columns)
            if spec.traits is not None and not spec.is_measured:
                sentences += _of_model(spec.traits)
            if spec.personal is not None:
                sentences.append(
                    Note(
                        "ε does not cover personal models and their scores, which use the private rows without noise; "
                        "share the generated rows, and not the run's folder.",
                        kind="not about rows",
                    )
                )
            if spec.metrics:
                sentences.append(
                    Note(
                        f"the player metrics {', '.join(spec.metrics)} can read private rows, and their values are "
                        "stored without noise; share the generated rows, and not the run's folder",
                        kind="not about rows",
                    )
                )
    return tuple(dict.fromkeys(sentences))


def inferred_columns(columns: Iterable[Column]) -> tuple[str, ...]:
    """Returns a caveat that ε does not cover the column metadata that was inferred from the private rows.

    The caveat is one sentence in a tuple, and names the columns that no reviewed schema declares. The tuple is empty if
    there is no such column.
    """
    return tuple(inference.caveat() for inference in of_columns(columns))


def _of_model(traits: ModelTraits) -> Iterator[str]:
    """Yields the caveats on the code of a player's generator."""
    methods = unaccounted_methods(traits.model_class)
    if "losses" in methods:
        methods.remove("losses")
        yield (
            f"ε does not cover the method losses of {traits.name}, which sees private rows without noise; check that "
            "it uses them only one by one, in the loss function of a RowLosses."
        )
    if methods:
        yield (
            f"ε does not cover the code with which {traits.name} replaces {', '.join(methods)} of a built-in model; "
            "check that only the inherited code uses the private rows and the budget."
        )
