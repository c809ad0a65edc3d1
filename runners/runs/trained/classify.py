"""Predicts the classes or the numeric target of new files with the trained model of a player."""

import logging
from collections import ChainMap
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, partial
from os import PathLike
from pathlib import Path
from typing import Any, Protocol, get_args

import numpy as np
from numpy.typing import NDArray

from ....agents import HasClasses
from ....agents.metrics.gains import CaresAbout
from ....agents.metrics.scoring.own_population import for_own_population
from ....agents.models.protocol import HasValues, predicted_classes
from ....agents.models.seeding import seeded_globals
from ....games import Batch, Dataset, Space, Variable
from ....games.data.coding import Scale
from ....games.data.new_rows import NewRows, Rows
from ....games.data.preprocessing.columns.stored_types import categories_of, source_cells
from ....games.data.preprocessing.encoders.encoder import load_encoder
from ....games.data.preprocessing.imputation import (
    with_medians,
)
from ....games.data.preprocessing.pixel_scales import require_scale
from ....games.data.preprocessing.preprocessor import Preprocessor
from ....games.data.python_data import has_columns, is_data
from ....games.data.spec import Preprocessing
from ....games.data.values import batch_with_gaps
from ....games.metadata.columns import Column, column_of
from ....games.metadata.same_encoders import EncoderError
from ....games.model_hooks import implements
from ....games.variables.variable import Units
from ....topology._support.user_code.identity import accepting_side_effects
from ....topology.graph import first_names
from ...experiments.files.code_record import without_recorded_options
from ...experiments.files.objects import lists_files
from ...experiments.sections.data.preprocessors import template_of, unfitted_preprocessors
from ...experiments.sections.model.personal import personal_sections
from ...storage.stored import Stored
from ..run import Run
from .personal import personal_at, stored_class_counts
from .preprocessors import read_preprocessors
from .stored_models import StoredPlayer, player_named, stored_players

_LOG = logging.getLogger(__name__)

_MEDIAN_ROWS = 1000
"""The number of generated rows from which missing cells are imputed."""

_COMPARED_ROWS = 16
"""The number of generated rows from which the scale of a player's data is estimated."""


@accepting_side_effects()
def classify(
    run: Stored,
    files: Any,
    *,
    player: Hashable,
    variable: str | None = None,
    with_class: bool = False,
    population: CaresAbout | None = None,
    typed: bool = False,
) -> Any:
    """Labels new files with a player's personal model, or with its generative model if it has no personal one.

    The files are decoded, encoded and scaled like test rows, and the private rows are not needed. Labels in them are
    ignored. A missing column, an array on another scale, and a column in which more than a tenth of the cells are new
    categories or unreadable are refused. `predict` is another name of this function.

    A workbook is read from the sheet that the run read, if it has one of that name. If the numbers of a table are
    ambiguous, the decimal separator of the private rows applies. A long text is split as in training, and gets the
    geometric mean of the probabilities of its pieces. The probabilities of a confident model round to 1, so compute an
    AUC from the ratio of the two columns, as runs do.

    Arguments:
        run: a `Run`, its directory or its URL.
        files: recordings, images, text files, folders of these, tables or `.npz` files. Any object that `run_data`
            takes may stand in place of a file. The columns of a frame are matched by name. A model of texts also
            takes a list of strings that name no files. They become the index of the result.
        player: the name of the player's site, or else of its node in the graph.
        variable: the variable that a recording, an image, a text file or a single array becomes, if several fit.
            Tables and arrays may then lack the other variables.
        with_class: whether the result has a first column `class` with the predicted labels. They are the most probable
            classes, unless a scikit-learn classifier has another decision rule, such as a threshold.
            It has no effect on a numeric target.
        population: `own` if the rows come from the player's own population, or `all` for that of all players. The
            default is the run's `cares_about`, or else `all`. If the run cares about `own` but has no separate
            prediction for it, `all` is used with a warning. No privacy budget covers predictions for `own`.
        typed: whether the labels, in the column `class` and as names of columns, have the type of the user's labels.
            Otherwise they are strings. A target of dates or durations also gets its type, instead of a number of days.

    Returns:
        A pandas frame with the probability of each class, which has one column per class name. Its index names each
        file, or each row as `table.csv:1`. If `files` is a pandas frame, the result has its index.
        `frame.attrs["model"]` is `personal model` or `generator`, and `frame.attrs["population"]` is `own` or `all`.
        For a numeric target, the frame has one column with the predictions in the user's unit. Its name is
        `frame.attrs["target"]`, which is None for classes.

    Raises:
        UnknownNameError: the player or the variable is unknown.
        DatasetError: a file is missing or damaged, or does not fit the model.
        ExperimentError: the code of the model or of an encoder has changed since the run was played.
        ValueError: the run holds no model of this player that predicts the label, or none for this `population`.
    """
    import pandas as pd

    if population not in (None, *get_args(CaresAbout)):
        raise ValueError(f"population is {population!r}, expected 'own', 'all' or None")
    inputs = _inputs_of(files)
    predictor = _predictor(run, player, variable, population)
    groups = predictor.reader.read(inputs)
    _require_scales(predictor.player, groups, predictor.reader.preprocessor.template)

    predicted = _classified if predictor.target is None else _predicted_values
    with seeded_globals(0):  # A user's model may draw random numbers while it predicts.
        frame = pd.concat([predicted(predictor, rows, typed=typed) for rows in groups])
    if predictor.target is None and not with_class:
        frame = frame.iloc[:, 1:].copy()
    if isinstance(files, pd.DataFrame):
        frame.index = files.index
    frame.attrs["target"] = predictor.target
    frame.attrs["model"] = "personal model" if predictor.is_personal else "generator"
    frame.attrs["population"] = predictor.population
    return frame


predict = classify


@dataclass(frozen=True)
class _Predictor:
    """A player's trained model, and the reader of its inputs."""

    player: StoredPlayer
    model: Any
    is_personal: bool
    label: Variable
    target: str | None
    reader: NewRows
    population: CaresAbout = "all"

    @property
    def column(self) -> Column:
        """The column of the label."""
        return column_of(self.label, self.reader.preprocessor.template.columns)


def _predictor(run: Stored, player: Hashable, variable: str | None, population: CaresAbout | None) -> _Predictor:
    needs = ("model.", "data.encoders.", "data.players.*.encoders.")
    directory = Run.existing(run)
    experiment, players, columns, _ = stored_players(directory, needs)
    names = [one.name for one in players]
    chosen = player_named(player, players)
    personal = chosen.name in personal_sections(experiment, names)
    if not personal and chosen.state is None:
        raise ValueError(f"player {player} has learned nothing; choose another one, or play more moves")
    model = personal_at(run, chosen.name) if personal else chosen.model()
    preprocessors = read_preprocessors(directory.folder, experiment, names) or unfitted_preprocessors(experiment, names)
    own = next(one for one in preprocessors if chosen.position in one.source.players)
    target = own.template.target
    label = _predicted_variable(model, target or chosen.label, player)

    # The model may also take variables that only other players have.
    inputs = Space(tuple(v for v in chosen.space if v.name in model.space and label.name not in (v.name, v.gap_of)))
    recorded = {name: identity for one in players for name, identity in one.encoders.items() if name in inputs}
    references = ChainMap(*(dict(one.source.encoders) for one in (own, *preprocessors)))
    source = replace(own.source, encoders={name: references.get(name) or "log-mel" for name in recorded})
    encoders = {name: load_encoder(given, own.spec.encoder_kinds) for name, given in source.encoders.items()}
    identities = {name: encoder.identity for name, encoder in encoders.items()}
    _require_recorded_encoders(identities, recorded)
    template = replace(template_of(inputs, None, columns, identities), coding=own.template.coding)
    impute = partial(_imputed, own.spec.preprocessing, chosen)
    optional = _optional_variables(chosen, own, inputs) if variable is None else set(inputs.names) - {variable}
    reader = NewRows(replace(own, source=source, template=template), encoders, variable, optional, impute)
    predictor = _Predictor(chosen, model, personal, label, target, reader)
    if (population or experiment.cares_about) == "own":
        return _own_predictor(directory, predictor, required=population is not None)
    return predictor


def _own_predictor(run: Run, predictor: _Predictor, *, required: bool) -> _Predictor:
    """Returns the predictor for the player's own population. If there is none, it raises ValueError or warns."""
    model = for_own_population(predictor.model, stored_class_counts(run, predictor.player.name))
    if model is not None:
        return replace(predictor, model=model, population="own")
    problem = f"player {predictor.player.title} has no separate prediction for its own population"
    remedy = (
        "that needs labelled private rows, the default predictor or a generator with a class prior, and a finished run "
        "that has stored its class counts; play such a run, or pass --population all (population='all')"
    )
    if required:
        raise ValueError(f"{problem}: {remedy}")
    # This is no Python warning, because programs may treat those as errors.
    _LOG.warning("cares_about is ignored, because %s: %s", problem, remedy)
    return predictor


def _inputs_of(files: Any) -> list[Any]:
    if isinstance(files, str):  # Only the strings of a list may be texts.
        return [Path(files)]
    is_one_object = is_data(files) and not isinstance(files, list) and not lists_files(files)
    if is_one_object or isinstance(files, PathLike | Mapping):
        return [files]
    inputs = list(files)
    if not inputs or not all(has_columns(one) or isinstance(one, str | PathLike) for one in inputs):
        raise ValueError(f"files is {inputs or 'empty'!s:.60}, expected paths, a frame, an array or a Dataset")
    return inputs


def _predicted_variable(model: Any, label: str | None, player: Hashable) -> Variable:
    """Returns the variable of the label, or raises ValueError if the model does not predict it."""
    space: Space = model.space
    if label is not None and label in space and label not in space.labels:
        if not isinstance(model, HasValues):
            raise ValueError(f"the model of player {player} does not predict {label}; play with a model.personal")
    elif label is None or label not in space or not isinstance(model, HasClasses):
        raise ValueError(
            f"the model of player {player} does not classify; play with labels and the default model, or set "
            "model.personal"
        )
    return space[label]


def _require_recorded_encoders(identities: Mapping[str, str], recorded: Mapping[str, str]) -> None:
    for name, identity in identities.items():
        if without_recorded_options(identity) != without_recorded_options(recorded[name]):
            raise EncoderError(f"the run encoded {name} with {recorded[name]}, but that is now {identity}; restore it")


def _imputed(how: Preprocessing, player: StoredPlayer, rows: Dataset) -> Dataset:
    """Imputes the missing cells of new rows. Generated rows stand in for the private rows, which are not stored."""
    if not rows.missing_cells:
        return rows
    _LOG.warning("the missing cells of %s in %s are imputed", ", ".join(rows.missing_cells), rows.name)
    if how.imputation != "median" or player.state is None:
        return rows
    return with_medians(rows, Dataset("generated rows", player.sample(_MEDIAN_ROWS)), f"player {player.title}")


def _require_scales(player: StoredPlayer, groups: Sequence[Rows], template: Dataset) -> None:
    """Refuses arrays on another scale than the private rows. If that is not stored, generated rows stand in."""
    arrays = [part for _, parts in groups for part in parts if part.variable.kind == "real" and part.variable.shape]
    generated = cache(partial(player.sample, _COMPARED_ROWS))
    for variable, values, _ in arrays:
        name = variable.name
        if name in template.encoders:
            continue
        known = template.coding.scales.get(name)
        if known is None and player.state is not None and name in generated().space:
            known = replace(Scale.of(generated()[name]), faintest=0.0)
        if known is not None:
            require_scale(name, Scale.of(np.asarray(values)), known, len(values))


def _optional_variables(player: StoredPlayer, own: Preprocessor, inputs: Space) -> set[str]:
    """Returns the variables that the model has learned from other players, and that the player's own rows lack."""
    held = set(own.template.batch.space.names).intersection(inputs.names) or set(inputs.names)
    observed = own.spec.players[player.position].observed if own.spec.players else None
    return set(inputs.names) - held.intersection(held if observed is None else observed)


def _classified(predictor: _Predictor, rows: Rows, *, typed: bool) -> Any:
    """Returns a pandas frame with the predicted class, and the probability of each class."""
    import pandas as pd

    names, _ = rows
    probabilities = np.empty((len(names), predictor.label.categories or 0))
    predicted = np.empty(len(names), np.int64)
    for alike, inputs in _by_variables(rows):
        probabilities[alike] = predictor.model.class_probabilities(inputs)
        predicted[alike] = predicted_classes(predictor.model, inputs, probabilities[alike])

    if not all(names):  # The pieces of a text count as independent evidence.
        probabilities = np.exp(_by_name(np.log(probabilities.clip(1e-300)), names))
        probabilities /= probabilities.sum(axis=1, keepdims=True)
        predicted = probabilities.argmax(axis=1)

    classes = categories_of(predictor.column) if typed else pd.Series(predictor.column.words)
    # A label with a single name has a second class, which cannot be a result.
    shares = probabilities[:, : len(classes)]
    numbers = np.where(predicted < len(classes), predicted, shares.argmax(axis=1))
    frame = pd.DataFrame(shares, list(filter(None, names)), classes.tolist())
    frame.insert(0, "class", classes.array[numbers], allow_duplicates=True)
    return frame


class HasLimits(Protocol):
    """A predictor that clips the values that it predicts to these two limits, unless they are None."""

    _limits: NDArray[np.float64] | None


def _predicted_values(predictor: _Predictor, rows: Rows, *, typed: bool) -> Any:
    """Returns a pandas frame with the predictions in the user's unit."""
    import pandas as pd

    names, _ = rows
    values = np.empty(len(names))
    for alike, inputs in _by_variables(rows):
        values[alike] = predictor.model.predict_values(inputs)
    values = _by_name(values, names)
    names = list(filter(None, names))
    limits = predictor.model._limits if implements(predictor.model, HasLimits) else None
    if limits is not None and limits[0] < limits[1] and (count := np.isin(values, limits).sum()):
        _LOG.warning("%d of the predictions were clipped, because they lie far outside the training targets", count)
    column = predictor.column
    if typed and column.dtype.startswith(("date", "time", "duration")):
        return source_cells(column.cells(values), column).set_axis(names).to_frame(predictor.target)
    units = predictor.label.units or Units()
    return pd.DataFrame({predictor.target: values * units.deviation + units.mean}, names)


def _by_name(results: NDArray[np.float64], names: Sequence[str]) -> NDArray[np.float64]:
    """Averages the results of the pieces of each text; see `Rows`."""
    starts = np.flatnonzero(list(map(bool, names)))
    return np.asarray((np.add.reduceat(results, starts).T / np.diff(starts, append=len(names))).T)


def _by_variables(rows: Rows) -> Iterator[tuple[Any, Batch]]:
    """Yields the positions and the values of the rows that have the same variables."""
    names, parts = rows
    batch, _ = batch_with_gaps(parts)
    present = ~np.column_stack([part.missing for part in parts])
    values = [part for part in parts if part.variable.gap_of is None]
    if empty := [names[k] for k in np.flatnonzero(np.all([part.missing for part in values], axis=0))]:
        expected = [part.variable.name for part in values]
        raise ValueError(
            f"{first_names(empty, 6)} has no value of {', '.join(expected)}; remove empty rows "
            "(a header is not counted as a row)"
        )
    for pattern in np.unique(present, axis=0):
        alike = np.flatnonzero((present == pattern).all(axis=1))
        space = Space(tuple(v for v, held in zip(batch.space, pattern, strict=True) if held))
        yield alike, batch.select(alike).restrict(space)
