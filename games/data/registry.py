"""The registry that loads data sets by name."""

import inspect
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from ...topology import named, require_name
from .dataset import Dataset
from .errors import DatasetOptionError
from .sets.adult import load_adult
from .sets.bundled import load_breast_cancer, load_digits, load_random_tables, load_zipf
from .sets.census import load_census
from .sets.heart_disease import load_heart_disease
from .sets.mnist import load_built_polymnist, load_medmnist, load_mnist_format, load_published_polymnist
from .sets.words import load_words
from .texts import load_python_texts


def load_dataset(name: str, **options: Any) -> Dataset:
    """Loads a data set by name.

    Arguments:
        name: a key of `DATA_SETS`, or `my_module:function` for a function of a trusted module. The function must return
            a `Dataset`.
        options: keyword arguments for the loader, such as `load_digits`, `load_mnist_format` or `load_medmnist`.

    Raises:
        UnknownNameError: the data set or one of the options is unknown. The message suggests the nearest name.
        DatasetError: a required option is missing, or the loader failed.

    >>> load_dataset("digits", binarize=0.5).batch.space.names
    ('label', 'x')
    """
    loader = named("data set", name, DATA_SETS)
    parameters = inspect.signature(loader).parameters
    for option in options:
        require_name(f"option of data set {name!r},", option, parameters)
    for option, parameter in parameters.items():
        if parameter.default is inspect.Parameter.empty and option not in options:
            raise DatasetOptionError(f"data set {name!r} needs the option {option!r}, which is not given")
    return loader(**options)


DATA_SETS: Mapping[str, Callable[..., Dataset]] = {
    "adult": load_adult,
    "breast-cancer": load_breast_cancer,
    "census": load_census,
    "digits": load_digits,
    "fashion-mnist": partial(load_mnist_format, "fashion-mnist"),
    "heart-disease": load_heart_disease,
    "medmnist": load_medmnist,
    "mnist": partial(load_mnist_format, "mnist"),
    "polymnist": load_published_polymnist,
    "polymnist-built": load_built_polymnist,
    "python-texts": load_python_texts,
    "random-tables": load_random_tables,
    "words": load_words,
    "zipf": load_zipf,
}
"""The loader of each built-in data set, by name."""
