"""The baseline `data.distil`, in which the classifiers of the other players label copies of a player's rows."""

from collections.abc import Callable, Hashable, Mapping, Sequence

from ...agents import HasClasses, Source
from ...agents.models.protocol import predicted_classes
from ...agents.models.seeding import draw_seed, seeded_call
from ...agents.personal.building import PersonalModel, personal_model_of
from ...games import Batch, Dataset, PlayerSpec
from ...games.data.partition.private_rows import (
    PrivateRows,
)
from ...games.data.streams import Purpose, spawned_rng
from ...games.model_traits import ModelFactory
from ...games.personal import SAME
from ...games.space import groups_of, with_groups
from .experiment import Experiment, ExperimentError
from .sections.data.players import model_entries
from .sections.model.devices import on_present_devices
from .sections.model.kinds import find_kind
from .sections.model.personal import personal_sections, with_personal


def distilled(
    experiment: Experiment,
    players: Sequence[Hashable],
    datasets: Mapping[int, Dataset],
    data: Sequence[PrivateRows],
    factories: Callable[..., list[ModelFactory]],
) -> list[Batch]:
    """Returns each player's rows, plus copies of these rows that the other players' classifiers have labelled.

    There is one copy for each other player. `factories` is `model_factories`.

    Each classifier is trained only on its owner's rows. The driver does this training, because no player may reveal its
    rows or its classifier to another player. The driver uses the CPU if the model's device is not available.

    Source: Hinton, Vinyals & Dean, *Distilling the Knowledge in a Neural Network*, 2015, with hard labels.
    """
    label = next(iter(datasets.values())).label
    whole = [rows for rows in data if isinstance(rows, Batch)]
    if len(whole) < len(data):
        raise ExperimentError("data.distil needs rows without missing values; fill them in, or drop their columns")
    if label is None or any(label not in rows.space for rows in whole):
        raise ExperimentError("data.distil needs models with a label; set model.options.label")
    here, _ = on_present_devices(experiment)
    teachers = [
        _teacher(here, players, k, datasets[k], rows, factories) for k, rows in zip(datasets, whole, strict=True)
    ]
    results = []
    for k, rows in enumerate(whole):
        labels = [predicted_classes(t, rows, t.class_probabilities(rows)) for j, t in enumerate(teachers) if j != k]
        copies = [with_groups(rows.space.batch({**rows.arrays, label: one}), groups_of([rows])) for one in labels]
        results.append(Batch.concatenate([rows, *copies]))
    return results


def _teacher(
    experiment: Experiment,
    players: Sequence[Hashable],
    k: int,
    dataset: Dataset,
    rows: Batch,
    factories: Callable[..., list[ModelFactory]],
) -> HasClasses:
    """Returns the classifier of the player at position k, trained on its own rows.

    A model with the option `learns` has a classifier of its own. Beside any other model, the personal model classifies.
    """
    entries = model_entries(experiment, players)
    kind = entries.get(players[k], {}).get("kind", experiment.model.kind)
    section = personal_sections(experiment, players).get(players[k])
    rng = spawned_rng(experiment.seed, Purpose.TEACHING, k)
    teacher: PersonalModel
    if find_kind(kind, ("learns",)).takes("learns"):
        (factory,) = factories(experiment, players, {k: dataset}, learns="classifier", generator=None)
        teacher = factory()
        calls = experiment.play.moves
    elif section is not None:
        (factory,) = factories(experiment, players, {k: dataset})
        spec = PlayerSpec(model=factory, data=rows, columns=dataset.columns)
        spec = with_personal(experiment, section, k, spec, dataset)
        teacher = personal_model_of(spec, draw_seed(rng))
        calls = experiment.play.moves if section.training == "continual" or section.kind == SAME else 1
    else:
        raise ExperimentError(
            f"data.distil needs a classifier for each player, but player {players[k]} has none; set model.personal, "
            "or use a model with the option `learns`, such as hvae"
        )
    if not isinstance(teacher, HasClasses):
        raise ExperimentError(f"data.distil needs models that classify, but the model of player {players[k]} does not")
    for _ in range(calls):
        with seeded_call(teacher, rng):
            teacher.learn([Source(rows, 1.0, own=True)], rng)
    return teacher
