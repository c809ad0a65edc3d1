"""Data sets that need no download."""

import math
from collections.abc import Mapping

import numpy as np

from ...families.discrete import MOST_CELLS, Cells
from ...space import Space
from ...variables.variable import Units, Variable
from ..dataset import Dataset
from ..errors import is_whole, require_option, require_whole
from .images import image_dataset


def load_digits(*, binarize: float | None = None) -> Dataset:
    """Loads the 1,797 scans of handwritten digits that are bundled with scikit-learn.

    The variable `label` is categorical with 10 classes. The variable `x`, `[n, 8, 8]`, is either real in [0, 1] (the
    original values 0 … 16 divided by 16) or binary.

    Arguments:
        binarize: the threshold in [0, 1] above which a pixel becomes 1; None to keep intensities.

    Raises:
        DatasetOptionError: `binarize` is outside [0, 1].

    Source: E. Alpaydin and C. Kaynak, Optical Recognition of Handwritten Digits, UCI Machine Learning Repository, 1998;
    this is the authors' test set.

    >>> digits = load_digits(binarize=0.5)
    >>> len(digits), digits.batch["x"].shape, digits.batch["x"].dtype.name
    (1797, (1797, 8, 8), 'uint8')
    >>> digits.labels[:3]
    array([0, 1, 2], dtype=int32)
    """
    from sklearn.datasets import load_digits as load_scans

    scans = load_scans()
    return image_dataset("digits", scans.images.astype(np.uint8), scans.target, binarize, white=16)


_TUMOUR_RANGES = (
    ((6.981, 28.11), (0.112, 2.873), (7.93, 36.04)),
    ((9.71, 39.28), (0.36, 4.885), (12.02, 49.54)),
    ((43.79, 188.5), (0.757, 21.98), (50.41, 251.2)),
    ((143.5, 2501.0), (6.802, 542.2), (185.2, 4254.0)),
    ((0.053, 0.163), (0.002, 0.031), (0.071, 0.223)),
    ((0.019, 0.345), (0.002, 0.135), (0.027, 1.058)),
    ((0.0, 0.427), (0.0, 0.396), (0.0, 1.252)),
    ((0.0, 0.201), (0.0, 0.053), (0.0, 0.291)),
    ((0.106, 0.304), (0.008, 0.079), (0.156, 0.664)),
    ((0.05, 0.097), (0.001, 0.03), (0.055, 0.208)),
)
"""The range of each feature's mean, standard error and worst value, from scikit-learn's description of the data set."""


def load_breast_cancer(*, standardize: bool = True, declared: bool = False) -> Dataset:
    """Loads the 569 breast tumours that are bundled with scikit-learn. Of these tumours, 212 are malignant.

    An aspirate of each tumour was stained and photographed, the outline of every nucleus was traced, and features were
    computed for each nucleus. Each feature is summarised by three values: its mean over the nuclei, the standard error
    of that mean, and its `worst` value, which is the mean of the three largest. If a hospital measures a feature, it
    has all three values, so each feature is one variable of shape `[3]`, with the values in this order.

    The variable `diagnosis` is categorical, with 0 for benign and 1 for malignant. The real-valued variables, `[n, 3]`,
    are `radius`, `texture` (the standard deviation of gray values), `perimeter`, `area`, `smoothness` (of the outline),
    `compactness` (perimeter² / area − 1), `concavity`, `concave_points`, `symmetry` and `fractal_dimension`.

    Arguments:
        standardize: whether to take the cube root of each value, and standardize it with the mean and the standard
            deviation over all 569 records. The cube root makes positive skewed values nearly normal (Wilson & Hilferty,
            *The distribution of chi-square*, 1931) and is defined for the zeros of `concavity`. The means and standard
            deviations come from the whole published data set. They are therefore public, are the same for all players,
            and do not depend on how the rows are split. False keeps the published values.
        declared: whether values are clipped to the ranges in the data set's description, and the variables have bounds.
            With `standardize`, the cube roots are then scaled from these ranges to [-1, 1], so that no record affects
            another. Experiments with a privacy budget set this option.

    Sources: W. H. Wolberg, W. N. Street and O. L. Mangasarian, Breast Cancer Wisconsin (Diagnostic), UCI Machine
    Learning Repository, 1995; W. N. Street, W. H. Wolberg and O. L. Mangasarian, Nuclear feature extraction for breast
    tumor diagnosis, 1993.

    >>> tumours = load_breast_cancer()
    >>> len(tumours), tumours.label, int(tumours.batch["diagnosis"].sum()), tumours.batch["radius"].shape
    (569, 'diagnosis', 212, (569, 3))
    """
    from sklearn.datasets import load_breast_cancer as load_records

    records = load_records()
    values = records.data.astype(np.float64)
    least, most = np.array(_TUMOUR_RANGES).T.reshape(2, -1)
    if declared:
        values = np.clip(values, least, most)
    if standardize and declared:
        values = 2 * (np.cbrt(values) - np.cbrt(least)) / (np.cbrt(most) - np.cbrt(least)) - 1
    elif standardize:
        values = np.cbrt(values)
        values = (values - values.mean(axis=0)) / values.std(axis=0)
    names = [name.removeprefix("mean ").replace(" ", "_") for name in records.feature_names[:10].tolist()]
    blocks = values.reshape(len(values), 3, len(names))  # the published order: all means, all errors, all worst
    features = []
    for name, ranges in zip(names, _TUMOUR_RANGES, strict=True):
        if declared:
            low, high = (-1.0, 1.0) if standardize else (0.0, float(np.max(ranges)))
            # Black-box models drop `low` and `high`, but keep the bounds in `units`.
            features.append(Variable(name, "real", (3,), low=low, high=high, units=Units(low=low, high=high)))
        else:
            features.append(Variable(name, "real", (3,), low=None if standardize else 0.0))
    space = Space((Variable("diagnosis", "categorical", categories=2), *features))
    arrays = {name: blocks[:, :, k] for k, name in enumerate(names)}
    malignant = 1 - records.target  # scikit-learn has 1 for benign
    return Dataset("breast-cancer", space.batch({"diagnosis": malignant} | arrays), "diagnosis")


_MOST_ROWS = 10_000_000
_SIZES = {"a": 2, "b": 3, "c": 2, "d": 2, "e": 3, "f": 2}


def load_random_tables(
    *,
    tables: int = 5,
    rows: int = 400,
    sizes: Mapping[str, int] | None = None,
    concentration: float = 1.0,
    seed: int = 0,
) -> Dataset:
    """Samples rows from several random joint probability tables over the same variables.

    The probabilities of each table are drawn from a symmetric Dirichlet distribution.

    The variable `table` identifies the table of a row. The variables of `sizes` are binary if their size is 2, and
    otherwise categorical. A split by label gives each player the rows of a different table.

    Arguments:
        tables: the number of tables.
        rows: the number of rows from each table.
        sizes: the number of values of each variable, by name.
        concentration: the parameter of the Dirichlet distribution. Small values give tables with few likely cells.
        seed: the seed for the tables and the rows.

    Raises:
        DatasetOptionError: a number is out of range, or a variable is called `table`.

    >>> data = load_random_tables(tables=2, rows=3, sizes={"a": 2, "b": 3})
    >>> len(data), data.batch.space.names, data.labels
    (6, ('table', 'a', 'b'), array([0, 0, 0, 1, 1, 1], dtype=int32))
    """
    sizes = dict(_SIZES if sizes is None else sizes)
    require_whole("tables", tables, 1, _MOST_ROWS)
    require_whole("rows", rows, 1, _MOST_ROWS // tables)
    require_option("concentration", concentration, 0 < concentration < np.inf, "a number above 0")
    are_valid = all(name != "table" and is_whole(size, 2) for name, size in sizes.items())
    expected = f"names other than `table` with whole numbers of at least 2 values, and at most {MOST_CELLS} cells"
    require_option("sizes", sizes, are_valid and 1 < math.prod(sizes.values()) <= MOST_CELLS, expected)
    variables = [
        Variable(name, "binary") if k == 2 else Variable(name, "categorical", categories=k) for name, k in sizes.items()
    ]
    cells = Cells(Space(tuple(variables)))
    rng = np.random.default_rng(seed)
    laws = rng.dirichlet(np.full(cells.count, concentration), size=tables)
    codes = np.concatenate([rng.choice(cells.count, size=rows, p=law) for law in laws])
    label = Variable("table", "categorical", categories=tables)
    space = Space((label, *variables))
    arrays = {"table": np.repeat(np.arange(tables), rows), **cells.rows(codes).arrays}
    return Dataset("random-tables", space.batch(arrays), "table")


def load_zipf(
    *, words: int = 1000, exponent: float = 1.0, shift: float = 2.7, rows: int = 1000, seed: int = 0
) -> Dataset:
    """Samples words from a Zipf-Mandelbrot law, in which rank k has probability ∝ 1 / (k + shift)^exponent.

    The only variable, `word`, is categorical, with one category for each word that occurs in the sample.

    Arguments:
        words: the size of the vocabulary.
        exponent, shift: the parameters of the distribution.
        rows: the number of words to sample.
        seed: the seed of the sample.

    Raises:
        DatasetOptionError: a number is out of range.

    Source: Mandelbrot, *An informational theory of the statistical structure of language*, 1953.

    >>> load_zipf(words=3, shift=0.0, rows=5).batch["word"].tolist()
    [1, 0, 0, 0, 1]
    """
    require_whole("words", words, 2, MOST_CELLS)
    require_whole("rows", rows, 1, _MOST_ROWS)
    require_option("exponent", exponent, 0 <= exponent <= 100, "a number from 0 to 100")
    require_option("shift", shift, 0 <= shift < np.inf, "a number of at least 0")
    shares = (np.arange(1, words + 1) + shift) ** -exponent
    drawn = np.random.default_rng(seed).choice(words, size=rows, p=shares / shares.sum())
    vocabulary, word = np.unique(drawn, return_inverse=True)
    space = Space((Variable("word", "categorical", categories=max(len(vocabulary), 2)),))
    return Dataset("zipf", space.batch({"word": word}), None)
