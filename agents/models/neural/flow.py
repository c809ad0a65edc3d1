"""A normalising flow over real-valued variables. The flow has an exact log-density and is trained by gradient steps."""

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
import torch
from numpy.typing import ArrayLike
from torch import Tensor, nn

from ....games import Batch, Space
from ....games.checks.model_space import require_real
from ....games.model_traits import ModelTags
from ....games.privacy import PrivacyError
from ....games.variables.row_matrix import from_matrix, to_matrix
from ..encoding import standardising
from ..protocol import Array, not_learned, require_at_least
from ..sampling import row_weights
from .steps import RowLosses, SourceRows
from .subclassing import whole_rows
from .tensors import chunk_sizes, normal, to_float64, torch_stream
from .training import TorchModel

_CHUNK = 2000
"""The number of rows per forward pass when generating or evaluating."""


class FlowModel(TorchModel["_ScaledFlow"]):
    """A neural spline flow with coupling layers: x = m + s · f⁻¹(z), z standard normal, f learned.

    log p(x) = log N(f((x − m)/s); 0, I) + log |det ∂f/∂x| − Σ log s. A call of `learn` takes gradient steps towards the
    maximum of Σ_k α_k E log p.

    Arguments:
        space: unbounded real-valued variables. Their values are flattened and concatenated into one vector per row,
            `[d]`.
        transforms: the number of coupling layers. Each layer transforms half of the values given the other half. One
            layer is enough for d = 1.
        hidden: the widths of the hidden layers in each coupling layer's network.
        bins: the number of bins of a spline.
        scaling: the pair (m, s) of mean and scale, as numbers or arrays `[d]`, with s > 0. If None, m and s are the
            mean and the standard deviation of the first training rows. The splines act only within 5 s of m, so set
            `scaling` if other players send values outside the range of the private rows. A flow with a privacy budget
            requires `scaling`, because the statistics of its rows are private.
        training: the training options of `TorchModel`. The defaults are 100 steps with a batch size of 128.

    Raises:
        SpaceError: a variable is not real-valued, or has bounds.
        PrivacyError: a privacy budget is given without `scaling`; see also `TorchModel`.
        ValueError: an option is out of range.

    Without `scaling`, `generate` and `log_density` raise `ValueError` before the first `learn`.

    Sources: Durkan, Bekasov, Murray & Papamakarios, *Neural Spline Flows*, 2019; the networks are those of the
    library zuko.

    >>> from nashgossip.agents import Source
    >>> from nashgossip.games import Variable
    >>> space = Space((Variable("x", "real", (2,)),))
    >>> model = FlowModel(space, steps=100, rate=5e-3)
    >>> rows = space.batch({"x": np.random.default_rng(0).normal([3.0, -1.0], [1.0, 0.1], (500, 2))})
    >>> model.learn([Source(rows, 1.0)], np.random.default_rng(1))
    >>> model.generate(1000, np.random.default_rng(2))["x"].mean(axis=0).round().tolist()
    [3.0, -1.0]
    """

    model_tags = ModelTags(numeric=True, privacy="steps")
    stratifies = True

    def __init__(
        self,
        space: Space,
        *,
        transforms: int = 3,
        hidden: Sequence[int] = (64, 64),
        bins: int = 8,
        scaling: tuple[ArrayLike, ArrayLike] | None = None,
        **training: Any,
    ) -> None:
        require_real(space, "a flow")
        require_at_least(1, transforms=transforms, bins=bins)
        size = sum(v.size for v in space)
        super().__init__(
            space,
            lambda: _ScaledFlow(size, transforms, tuple(hidden), bins, scaling),
            **{"batch": 128, "steps": 100, **training},
        )
        if self.accountant is not None and scaling is None:
            raise PrivacyError(
                "a flow with a privacy budget was given without `scaling`, and estimating it would leak the private "
                "rows; give the expected mean and standard deviation"
            )

    def losses(self, minibatch: Sequence[SourceRows], stream: torch.Generator) -> Iterator[RowLosses]:
        """Yields the negative log-likelihood of each row.

        If the option `scaling` was not given, the first call also estimates the mean and the scale with which the flow
        standardises its input.
        """
        if not self.network.is_scaled:
            sources = [part.source for part in minibatch]
            values = np.concatenate([to_matrix(self.space, source.batch) for source in sources])
            self.network.scale_by(*standardising(values, row_weights(sources)))
        rows = whole_rows(self.space, minibatch)
        x = torch.cat([rows[v.name].reshape(-1, v.size) for v in self.space], dim=1)
        yield RowLosses(lambda rows: -self.network.log_density(rows["x"]), {"x": x})

    def generate(self, n: int, rng: np.random.Generator) -> Batch:
        """Samples n rows from the flow."""
        self._require_scaled()
        stream = torch_stream(rng, self.device)
        with torch.no_grad(), self._running():
            parts = [to_float64(self.network.draw(size, stream)) for size in chunk_sizes(n, _CHUNK)]
        return from_matrix(self.space, np.concatenate(parts)) if parts else self.space.empty()

    def log_density(self, batch: Batch) -> Array:
        """Returns the log-density of each row, in nats, `[n]`."""
        self._require_scaled()
        if not batch:
            return np.empty(0)
        rows = torch.as_tensor(to_matrix(self.space, batch), dtype=torch.float32, device=self.device)
        with torch.no_grad(), self._running():
            return to_float64(torch.cat([self.network.log_density(part) for part in torch.split(rows, _CHUNK)]))

    def _require_scaled(self) -> None:
        if not self.network.is_scaled:
            raise not_learned("flow", ", or give the flow `scaling`")


class _ScaledFlow(nn.Module):
    """A network that standardises its input with a fixed mean and scale, and then applies a zuko flow.

    A scale of 0 means that the mean and the scale have not been set yet.
    """

    mean: Tensor
    scale: Tensor

    def __init__(
        self,
        size: int,
        transforms: int,
        hidden: tuple[int, ...],
        bins: int,
        scaling: tuple[ArrayLike, ArrayLike] | None,
    ) -> None:
        from zuko.flows import NSF

        super().__init__()
        self.size = size
        self.flow: Any = NSF(size, transforms=transforms, bins=bins, hidden_features=hidden, passes=2)
        self.register_buffer("mean", torch.zeros(size))
        self.register_buffer("scale", torch.zeros(size))
        if scaling is not None:
            self.scale_by(*scaling)

    @property
    def is_scaled(self) -> bool:
        return bool(torch.all(self.scale > 0))

    def scale_by(self, mean: ArrayLike, scale: ArrayLike) -> None:
        for name, given in {"mean": mean, "scale": scale}.items():
            values = np.asarray(given, np.float64)
            if values.shape not in ((), (self.size,)) or not np.isfinite(values).all():
                raise ValueError(
                    f"{name} of the scaling has shape {values.shape}, expected finite numbers, one or [{self.size}]"
                )
            getattr(self, name)[:] = torch.as_tensor(values, dtype=torch.float32)
        if not self.is_scaled:
            raise ValueError(f"the smallest scale is {np.asarray(scale).min()}, expected above 0")

    def log_density(self, rows: Tensor) -> Tensor:
        """Returns the log-density, `[n]`, of rows `[n, d]`."""
        inner: Tensor = self.flow().log_prob((rows - self.mean) / self.scale)
        return inner - self.scale.log().sum()

    def draw(self, n: int, stream: torch.Generator) -> Tensor:
        """Samples n rows, `[n, d]`."""
        inner: Tensor = self.flow().transform.inv(normal((n, self.size), stream))
        return self.mean + self.scale * inner
