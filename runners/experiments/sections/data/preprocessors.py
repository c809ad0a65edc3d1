"""The preprocessors of an experiment whose rows are not at hand."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import replace

from .....games import Dataset, FleetGame, Game, Space, Variable
from .....games.data.preprocessing.preprocessor import Preprocessor
from .....games.data.spec import DataSpec, Source
from .....games.metadata.columns import Column
from ...experiment import Experiment
from .players import data_spec
from .summaries import target_of


def summarised_preprocessors(experiment: Experiment, game: Game | FleetGame) -> tuple[Preprocessor, ...]:
    """Returns the preprocessors that players have fitted in their own processes, as their summaries describe them."""
    if experiment.data.source == "synthetic" or isinstance(game, FleetGame):
        return ()
    spec = data_spec(experiment, game.players)
    preprocessors = []
    for source in spec.sources:
        player = game.specs[game.players[source.players[0]]]
        template = template_of(player.variables, player.label, player.columns, player.encoders)
        template = replace(template, target=target_of(experiment, player))
        preprocessors.append(Preprocessor(source, spec, template))
    return tuple(preprocessors)


def unfitted_preprocessors(experiment: Experiment, players: Sequence[Hashable]) -> list[Preprocessor]:
    """Returns preprocessors with only the options of each source, for a run that has stored none."""
    if experiment.data.source == "synthetic":
        spec = DataSpec(sources=(Source(kind="npz", players=tuple(range(len(players)))),))
    else:
        spec = data_spec(experiment, players)
    nothing = template_of(Space((Variable("x", "real"),)), None, (), {})
    return [Preprocessor(source, spec, nothing) for source in spec.sources]


def template_of(space: Space, label: str | None, columns: Sequence[Column], encoders: Mapping[str, str]) -> Dataset:
    """Returns a `Preprocessor.template` for the variables of a model."""
    label = label if label in space.names else None
    return Dataset("the private rows", space.empty(), label, columns=tuple(columns), encoders=encoders)
