"""The density estimators of scikit-learn that experiments can name. Importing this module loads scikit-learn."""

from typing import Any

from sklearn import mixture, neighbors

from ...games import Space
from ...games.model_traits import ModelTags
from .estimators import EstimatorModel


class GaussianMixture(mixture.GaussianMixture):  # type: ignore[misc]
    """The model kind `gaussian-mixture`."""

    model_tags = ModelTags(numeric=True)

    @classmethod
    def from_options(cls, space: Space, *, rows: int = 1000, n_components: int = 1, **options: Any) -> EstimatorModel:
        """Builds a model that refits this estimator on `rows` rows in each move."""
        return EstimatorModel(cls(n_components, **options), space, rows=rows)


class KernelDensity(neighbors.KernelDensity):  # type: ignore[misc]
    """The model kind `kernel-density`."""

    model_tags = ModelTags(numeric=True)

    @classmethod
    def from_options(cls, space: Space, *, rows: int = 1000, **options: Any) -> EstimatorModel:
        """Builds a model that refits this estimator on `rows` rows in each move."""
        return EstimatorModel(cls(**options), space, rows=rows)
