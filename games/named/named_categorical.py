"""A column of a pandas frame that refuses comparisons with unknown categories."""

from typing import Any, final

import pandas as pd

from ...topology._support.phrases import first_names
from ..variables.variable import BatchError


@final
class NamedCategorical(pd.Categorical):  # type: ignore[misc]
    """A categorical array whose `==`, `!=` and `isin` raise an error for a value that is none of its categories."""

    def __eq__(self, other: object) -> Any:
        return super().__eq__(self._known(other))

    def __ne__(self, other: object) -> Any:
        return super().__ne__(self._known(other))

    def isin(self, values: Any) -> Any:
        """Returns whether each row has one of these categories."""
        return super().isin(self._known(values))

    def _known(self, values: Any) -> Any:
        for value in pd.Series(values, dtype=object).dropna().unique():
            if value not in self.categories:
                names = first_names([repr(name) for name in self.categories], 30)
                raise BatchError("range", f"the column has no category {value!r}, expected one of {names}")
        return values
