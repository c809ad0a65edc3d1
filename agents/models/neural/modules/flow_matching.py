"""Flow matching for images and vectors, conditioned on classes and on clusters within them."""

import math
from itertools import pairwise
from typing import Any, Self, final

import torch
from torch import Tensor, nn
from torch.nn.functional import avg_pool2d, mse_loss, one_hot, pad

_DECAY = 0.98
"""The factor by which the running sums decay with each minibatch."""

_STARVED = 0.1
"""The size, relative to the mean in its class, below which a cluster is given random rows to start anew."""

_CODE_NOISE = 0.1
"""The standard deviation of the noise on the decoder's input during training, which makes the decoder smooth."""

_RECONSTRUCTION_WEIGHT = 100
"""The weight that brings the squared error of pixels, about 0.01, to the size of the flow's loss."""

_DECORRELATION_WEIGHT = 2
"""Without this penalty, the entries of a code all repeat the few directions of largest variance."""

_LABEL_FEATURES = 32
"""The size of a group's embedding in the decoder."""

_FREQUENCIES = 8
"""The number of cosines that encode the time."""

_CALIBRATION_STEPS = 40
"""The training steps after which the calibration is renewed. It takes about as long as so many steps."""

_CALIBRATION_PAIRS, _FEWEST_PAIRS = 1500, 16
"""The pairs of samples from opposite noise that are calibrated, in all and in one group."""

_ITERATIONS = 12
"""Clipping changes the moments, so the calibration is found by iterating to a fixed point."""

_VARIANCE_FLOOR, _LARGEST_GAIN = 0.003, 2
"""These keep the calibration from amplifying the noise of almost constant pixels."""

_UNSEEN = 0.01
"""The running count of rows below which a group is not calibrated."""


@final
class FlowMatching(nn.Module):
    """A generator that learns a flow from Gaussian noise to the codes of a small autoencoder.

    Minibatch k-means divides each class into clusters. All networks are conditioned on the *group* of a row, which is
    its class and its cluster. A group is simpler than a class, and much simpler than data without labels.

    Codes are whitened with the running mean and covariance of their group, so the flow only has to learn how a group
    differs from a Gaussian. A network is regressed on the velocity of the path z(t) = cos(t) ε + sin(t) z, which leads
    from noise ε at t = 0 to a whitened code z at t = π/2. Sampling integrates that velocity and decodes the result.

    Decoded rows vary less than the training data, and a game would compound that error in every move. Each pixel or
    column is therefore calibrated to its running mean and variance in each group.

    This is a plain module, which depends on torch alone. The kind `flow-matching` trains it with the `rate` 0.003, and
    derives `clusters` from the number of rows. Its squared errors would ignore images whose range is set by a few
    outliers, so it asks `ModuleModel` to compress these, and to replace isolated saturated pixels.

    Arguments:
        shape: `(channels, height, width)` or more axes for values between 0 and 1, or `(d,)` for standardised vectors.
        classes: the number of classes.
        clusters: the number of clusters in each class. Each needs at least about 60 distinct rows.
        latent: the size of a code. A row with at most this many values is its own code.
        width: the width of the encoder and of the velocity network. The decoder is twice as wide.
        solver_steps: the number of evaluations of the velocity for each sample.

    Sources: Lipman et al., *Flow matching for generative modeling*, 2023; Albergo & Vanden-Eijnden, *Building
    normalizing flows with stochastic interpolants*, 2023, for the path; Dao et al., *Flow matching in latent space*,
    2023.

    >>> model = FlowMatching((1, 8, 8), classes=10, clusters=2)
    >>> y = torch.arange(10)
    >>> model.loss(torch.rand(10, 1, 8, 8), y).backward()
    >>> model.eval().sample(10, y).shape
    torch.Size([10, 1, 8, 8])
    """

    row_sums: Tensor
    code_sums: Tensor
    residual: Tensor
    needs_compressed_outliers = True

    def __init__(
        self,
        shape: tuple[int, ...],
        classes: int = 1,
        *,
        clusters: int = 1,
        latent: int = 32,
        width: int = 128,
        solver_steps: int = 8,
    ) -> None:
        super().__init__()
        if clusters < 1:
            raise ValueError(f"clusters is {clusters}, expected at least 1")
        size = math.prod(shape)
        groups = classes * clusters
        self.shape = shape
        self.clusters = clusters
        self.latent = min(latent, size)
        self.solver_steps = solver_steps
        self.is_image = len(shape) > 1
        self.is_compressed = size > latent
        self.velocity = _Velocity(self.latent, groups, width)
        if self.is_compressed:
            self.encoder = nn.Sequential(_perceptron(size, width, latent), nn.BatchNorm1d(latent, affine=False))
            self.decoder = _perceptron(latent + _LABEL_FEATURES, 2 * width, 2 * width, size)
            self.label = nn.Embedding(groups, _LABEL_FEATURES)
        # For each group, these are the running sums of x and x², and of (1, code)(1, code)ᵀ, which includes the count.
        self.register_buffer("row_sums", torch.zeros(2, groups, size))
        self.register_buffer("code_sums", torch.zeros(groups, self.latent + 1, self.latent + 1))
        self.register_buffer("residual", torch.zeros(size))
        self._gain_and_offset = torch.stack([torch.ones(groups, size), torch.zeros(groups, size)])
        self._uncalibrated_steps = _CALIBRATION_STEPS
        self.register_load_state_dict_post_hook(FlowMatching._expire)  # type: ignore[no-untyped-call]

    def loss(self, x: Tensor, y: Tensor) -> Tensor:
        """Returns the mean loss of the rows `x`, `[n, *shape]`, whose labels are `y`, `[n]`."""
        x = x.flatten(1)
        group = y * self.clusters + self._nearest_cluster(x, y)
        code, reconstruction_loss = self._autoencode(x, group) if self.is_compressed else (x, 0.0)
        if self.training:
            self._add_to_sums(x, code, group)
        mean, root = self._group_gaussians()
        inverse = torch.linalg.solve_triangular(root, torch.eye(self.latent).to(root), upper=False)
        z = (inverse[group] * (code - mean[group])[:, None]).sum(2)
        noise = torch.randn_like(z)
        t = torch.rand_like(z[:, :1]) * math.pi / 2
        velocity = self.velocity(t.cos() * noise + t.sin() * z, t, group)
        return reconstruction_loss + mse_loss(velocity, t.cos() * z - t.sin() * noise)

    @torch.no_grad()
    def sample(self, n: int, y: Tensor) -> Tensor:
        """Generates one row for each of the labels `y`, `[n]`, and returns them as `[n, *shape]`."""
        self._calibrate_if_due()
        sizes = self._counts().view(-1, self.clusters)
        group = y * self.clusters + torch.multinomial(sizes[y], 1)[:, 0]
        rows = self._generate(self.residual.new_empty(n, self.latent).normal_(), group)
        gain, offset = self._gain_and_offset.to(rows)
        return self._clip(gain[group] * rows + offset[group]).view(n, *self.shape)

    def train(self, mode: bool = True) -> Self:
        """Switches the mode. The calibration is renewed when training ends, so that sampling changes no state."""
        super().train(mode)
        if not mode:
            self._calibrate_if_due()
        return self

    def _nearest_cluster(self, x: Tensor, y: Tensor) -> Tensor:
        """Returns the cluster of each row within its class. The centres are the running means."""
        centres = self.row_sums[0] / self._counts()[:, None]
        distances = (centres.square().sum(1) - 2 * x @ centres.T).view(len(x), -1, self.clusters)
        nearest = distances[torch.arange(len(x), device=x.device), y].argmin(1)
        sizes = self.code_sums[:, 0, 0].view(-1, self.clusters)
        is_starved = sizes <= _STARVED * sizes.mean(1, keepdim=True)
        drawn = torch.randint_like(y, self.clusters)
        return torch.where(is_starved[y, drawn], drawn, nearest)

    def _add_to_sums(self, x: Tensor, code: Tensor, group: Tensor) -> None:
        extended = pad(code, (1, 0), value=1.0)
        members = one_hot(group, len(self.code_sums)).T.to(x)
        self.code_sums.mul_(_DECAY).index_add_(0, group, extended[:, :, None] * extended[:, None])
        self.row_sums[0].addmm_(members, x, beta=_DECAY)
        self.row_sums[1].addmm_(members, x.square(), beta=_DECAY)
        self._uncalibrated_steps += 1

    def _autoencode(self, x: Tensor, group: Tensor) -> tuple[Tensor, Tensor]:
        """Returns the detached codes and the reconstruction loss. Gradients pass straight through the clipping."""
        code = self.encoder(x - self._centre())
        decoded = self._decode(code + _CODE_NOISE * torch.randn_like(code), group)
        error = self._clip(decoded.detach()) - x
        if self.training and not self.is_image:
            self.residual.lerp_(error.square().mean(0), 1 - _DECAY)
        reconstruction = mse_loss(decoded, decoded.detach() - error)
        correlation = mse_loss(code.T @ code / len(code), torch.eye(self.latent, device=code.device))
        return code.detach(), _RECONSTRUCTION_WEIGHT * reconstruction + _DECORRELATION_WEIGHT * correlation

    def _decode(self, code: Tensor, group: Tensor) -> Tensor:
        deviation: Tensor = self.decoder(torch.cat([code, self.label(group)], 1))
        return self._centre() + deviation

    def _generate(self, z: Tensor, group: Tensor, generator: torch.Generator | None = None) -> Tensor:
        """Maps noise to uncalibrated rows by the Adams-Bashforth method. Euler's method would shrink the variance."""
        step = math.pi / 2 / self.solver_steps
        previous = None
        for k in range(self.solver_steps):
            velocity = self.velocity(z, z.new_full((1, 1), k * step), group)
            z = z + step * (velocity if previous is None else 1.5 * velocity - 0.5 * previous)
            previous = velocity
        mean, root = self._group_gaussians()
        code = mean[group] + (root[group] * z[:, None]).sum(2)
        rows = self._decode(code, group) if self.is_compressed else code
        # Noise stands in for what the code of a vector omits. It would only make an image grainy.
        return rows if self.is_image else torch.normal(rows, self.residual.sqrt().expand_as(rows), generator=generator)

    @torch.no_grad()
    def _calibrate_if_due(self) -> None:
        """Finds the gain and the offset of each group and value that give samples the moments of the training data."""
        if self._uncalibrated_steps < _CALIBRATION_STEPS:
            return
        total = self.code_sums.abs().sum().item()
        if not 0 < total < math.inf:  # The module is untrained, or has diverged.
            return
        generator = torch.Generator(self.code_sums.device).manual_seed(hash(total))
        mean, square = self.row_sums / self._counts()[:, None]
        variance = (square - mean.square()).clamp(min=0)
        pairs = max(_CALIBRATION_PAIRS // len(mean), _FEWEST_PAIRS)
        found = torch.stack([torch.ones_like(mean), torch.zeros_like(mean)])
        for group in (self._counts() > _UNSEEN).nonzero():
            noise = mean.new_empty(pairs, self.latent).normal_(generator=generator)
            rows = self._generate(torch.cat([noise, -noise]), group.expand(2 * pairs), generator)
            found[:, group] = self._matching_map(rows, mean[group], variance[group])
        self._gain_and_offset = found
        self._uncalibrated_steps = 0

    def _matching_map(self, rows: Tensor, mean: Tensor, variance: Tensor) -> Tensor:
        """Returns the gain and the offset, `[2, 1, size]`, after which the clipped rows have about these moments."""
        centre = self._clip(rows).mean(0)
        target = centre + self._blur(mean - centre)
        wanted = self._blur(variance) + _VARIANCE_FLOOR
        gain, offset = torch.ones_like(mean), torch.zeros_like(mean)
        for _ in range(_ITERATIONS):
            clipped = self._clip(gain * rows + offset)
            centre = clipped.mean(0)
            found = self._blur((clipped - centre).square().mean(0)) + _VARIANCE_FLOOR
            new_gain = (gain * (wanted / found).sqrt()).clamp(1 / _LARGEST_GAIN, _LARGEST_GAIN)
            offset = target + new_gain / gain * (offset - centre)
            gain = new_gain
        return torch.stack([gain, offset])

    def _expire(self, _: Any) -> None:
        self._uncalibrated_steps = _CALIBRATION_STEPS

    def _blur(self, moments: Tensor) -> Tensor:
        """Smooths an image of moments. Matching each pixel would speckle the samples, and leak more of single rows."""
        if not self.is_image:
            return moments
        planes = moments.view(-1, 1, *self.shape[-2:])
        # Two means of 2 × 2 pixels give a binomial filter. One mean of 3 × 3 would let a grid grow from move to move.
        shifted = avg_pool2d(planes, 2, stride=1, padding=1, count_include_pad=False)
        return avg_pool2d(shifted, 2, stride=1).view_as(moments)

    def _group_gaussians(self) -> tuple[Tensor, Tensor]:
        """Returns each group's mean code and the Cholesky factor of its covariance, with a standard normal prior."""
        sums = self.code_sums + torch.eye(self.latent + 1, device=self.code_sums.device)
        root = torch.linalg.cholesky_ex(sums / sums[:, :1, :1]).L
        return root[:, 1:, 0], root[:, 1:, 1:]

    def _counts(self) -> Tensor:
        """Returns the running number of rows in each group. It is never 0, so that one can divide by it."""
        return self.code_sums[:, 0, 0] + 1e-6

    def _centre(self) -> Tensor:
        return self.row_sums[0].sum(0) / self.code_sums[:, 0, 0].sum().clamp(min=1)

    def _clip(self, x: Tensor) -> Tensor:
        return x.clamp(0, 1) if self.is_image else x


@final
class _Velocity(nn.Module):
    """A residual network that predicts the velocity from a noisy code, the time and the group."""

    def __init__(self, size: int, groups: int, width: int) -> None:
        super().__init__()
        self.first = nn.Linear(size + _FREQUENCIES, width)
        self.label = nn.Embedding(groups, width)
        self.blocks = nn.ModuleList(
            nn.Sequential(nn.LayerNorm(width), _perceptron(width, width, width)) for _ in range(2)
        )
        self.last = nn.Linear(width, size, bias=False)
        nn.init.normal_(self.label.weight, std=0.5)
        nn.init.zeros_(self.last.weight)

    def forward(self, z: Tensor, t: Tensor, group: Tensor) -> Tensor:
        waves = torch.cos(t * torch.arange(1, _FREQUENCIES + 1, device=t.device))
        hidden = self.first(torch.cat([z, waves.expand(len(z), -1)], 1)) + self.label(group)
        for block in self.blocks:
            hidden = hidden + block(hidden)
        velocity: Tensor = self.last(hidden)
        return velocity


def _perceptron(*sizes: int) -> nn.Sequential:
    network = nn.Sequential(nn.Linear(sizes[0], sizes[1]))
    for inputs, outputs in pairwise(sizes[1:]):
        network.extend([nn.SiLU(), nn.Linear(inputs, outputs)])
    return network
