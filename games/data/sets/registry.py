"""The registry that loads data sets by name."""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from ....topology import named, require_name
from ....topology._support.plugins import has_kwargs
from ....topology._support.signatures import parameters_of
from ..dataset import Dataset, has_items
from ..errors import DatasetOptionError
from ..readers.arrays.items import dataset_of_items
from .adult import load_adult
from .bundled import load_breast_cancer, load_digits, load_random_tables, load_zipf
from .census import load_census
from .fsdd import load_fsdd
from .heart_disease import load_heart_disease
from .medmnist import load_medmnist
from .mfeat import load_mfeat
from .mnist import load_mnist_format
from .polymnist import load_built_polymnist, load_published_polymnist
from .python_texts import load_python_texts
from .sib200 import load_sib200
from .spoken_mnist import load_spoken_mnist
from .words import load_words


def load_dataset(name: str | Any, **options: Any) -> Dataset:
    """Loads a data set by name, or from a torch `Dataset`.

    Arguments:
        name: a key of `DATA_SETS`, or `my_module:function` for a function of a trusted module, or a torch `Dataset`.
            The function returns a `Dataset` of this package or of torch. `my_module:Name` may also be a subclass or an
            instance of torch's `Dataset`. Its items are pairs of `x` and `label`, or dictionaries, and are read once.
        options: keyword arguments for the loader, such as `load_digits`, `load_mnist_format` or `load_medmnist`.
            An instance of torch's `Dataset` takes `label`, `player`, `classes` and `binarize`, as in `load_npz`.

    Raises:
        UnknownNameError: the data set or one of the options is unknown. The message suggests the nearest name.
        DatasetError: a required option is missing, or the loader failed.

    >>> load_dataset("digits", binarize=0.5).batch.space.names
    ('label', 'x')
    """
    loader = name
    if isinstance(name, str):
        loader = named("data set", name, DATA_SETS)
    else:
        name = type(name).__name__
    if has_items(loader):
        loader = partial(dataset_of_items, loader)
    elif not callable(loader):
        raise DatasetOptionError(f"data set {name!r} is not a loader or a torch Dataset; for a table, use Dataset.of")
    everything = parameters_of(loader)
    parameters = {key: p for key, p in everything.items() if p.kind not in (p.VAR_POSITIONAL, p.VAR_KEYWORD)}
    for option in () if has_kwargs(everything) else options:
        require_name(f"option of data set {name!r},", option, parameters)
    for option, parameter in parameters.items():
        if parameter.default is parameter.empty and option not in options:
            raise DatasetOptionError(f"data set {name!r} needs the option {option!r}, which is not given")
    loaded = loader(**options)
    if has_items(loaded):
        loaded = dataset_of_items(loaded)
    if not isinstance(loaded, Dataset):
        raise DatasetOptionError(
            f"data set {name!r} gave a {type(loaded).__name__}, expected a Dataset of nashgossip or of torch"
        )
    return loaded


DATA_SETS: Mapping[str, Callable[..., Dataset]] = {
    "adult": load_adult,
    "breast-cancer": load_breast_cancer,
    "census": load_census,
    "digits": load_digits,
    "fashion-mnist": partial(load_mnist_format, "fashion-mnist"),
    "fsdd": load_fsdd,
    "heart-disease": load_heart_disease,
    "medmnist": load_medmnist,
    "mfeat": load_mfeat,
    "mnist": partial(load_mnist_format, "mnist"),
    "polymnist": load_published_polymnist,
    "polymnist-built": load_built_polymnist,
    "python-texts": load_python_texts,
    "random-tables": load_random_tables,
    "sib200": load_sib200,
    "spoken-mnist": load_spoken_mnist,
    "words": load_words,
    "zipf": load_zipf,
}
"""The loader of each built-in data set, by name."""

DECLARABLE = ("adult", "breast-cancer", "census", "mfeat")
"""The built-in data sets whose loaders have the option `declared`. The others have only one form."""
