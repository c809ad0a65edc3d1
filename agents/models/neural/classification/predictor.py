"""The training of any torch network on weighted sources, for classification and regression."""

import math
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from typing import Any, final

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn
from torch.nn import functional

from .....games import Batch, Space
from .....games.exchange.moments import Moments
from .....topology._support.ignored import warn_caller
from .....topology._support.phrases import error_text
from .....topology._support.values.counts import require_count
from .....topology._support.values.mappings import only
from ...encoding import Inputs
from ...protocol import Array, Source, State
from ...sampling import allocated_indices
from ...seeding import seeded_globals
from ..adapting.copying import copy_network
from ..trainer.adam import Adam
from ..trainer.devices import Placement, choose_device
from ..trainer.errors import LossError
from ..trainer.local_sgd import LocalSGD
from ..trainer.modes import ModeSwitch, inference, running_statistics
from ..trainer.trainer import Trainer
from .outputs import logits_in, values_in

_CHUNK = 250
"""The number of rows that are predicted at once. Larger chunks leave the CPU's cache, and are slower."""

_WARM_UP = 0.15
"""The fraction of the steps over which the learning rate rises."""

_TRIAL_PASSES = 3

_BOUNDED = {"SigmoidBackward0": "sigmoid", "TanhBackward0": "tanh"}
"""The activations with bounded values, by the names of their nodes in the autograd graph."""


class TorchPredictor(ABC):
    """Trains a network with AdamW. Subclasses define its outputs and its loss.

    Each call of `learn` continues from the current weights, with a new optimiser and one cycle of the learning rate.
    Minibatches are drawn in proportion to the weights of the rows. The network is in evaluation mode outside of
    `learn`, and its random layers are seeded from the generator that `learn` gets.

    If the network fails on a batch of one row, that row is repeated.

    Arguments:
        network: the network, which is trained in place. `encoding.Inputs` describes its input, and `ModeSwitch` its
            modes.
        space: the variables, including the label.
        label: the name of the class variable or of the numeric target.
        steps: the number of gradient steps in each call of `learn`.
        batch: the batch size.
        rate: the largest learning rate of the cycle.
        weight_decay: the weight decay of AdamW.
        label_smoothing: the probability mass that the targets spread over all classes. Regression has none.
        standardise: whether an array is centred and scaled by its training rows, as the columns of a table always are.
        device: `cpu`, `cuda`, or `auto` for a CUDA device if there is one.

    Attributes:
        rate: the argument.
        examples: the number of examples on which one call of `learn` trains, counting repetitions.

    Raises:
        ValueError: an option is out of range, or the network does not map the inputs to `inputs.outputs` values.

    Source: Smith & Topin, *Super-Convergence: Very Fast Training of Neural Networks Using Large Learning Rates*, 2019.
    """

    def __init__(
        self,
        network: nn.Module,
        space: Space,
        label: str | None,
        *,
        steps: int = 2000,
        batch: int = 64,
        rate: float = 6e-3,
        weight_decay: float = 0.05,
        label_smoothing: float = 0.1,
        standardise: bool = False,
        device: str = "cpu",
    ) -> None:
        require_count("steps is", steps)
        require_count("batch is", batch)
        if not (0 < rate < math.inf and 0 <= weight_decay < math.inf and 0 <= label_smoothing < 1):
            raise ValueError(
                f"rate, weight_decay and label_smoothing are {rate}, {weight_decay} and {label_smoothing}, expected "
                "a positive number, a number of at least 0, and a number in [0, 1)"
            )
        self.space = space
        self.inputs = Inputs(space, label, standardise=standardise)
        self._label = label
        self.steps = steps
        self.examples = steps * batch
        self.rate = rate
        self._weight_decay, self._label_smoothing = weight_decay, label_smoothing
        self._device = choose_device(device)
        self.network = network.to(self._device)
        self._mode = ModeSwitch(network)
        self._trainer = Trainer(network, Placement(self._device), self._mode)
        self._fixed_scaling = False
        self._layout = torch.contiguous_format
        self._needs_two_rows = False
        try:
            with inference(network):
                self._outputs(self._blank())  # This also creates the weights of lazy layers.
            if len(self.inputs.shape) == 3:
                self._prefer_channels_last()
            with seeded_globals(0), torch.enable_grad():
                self._rehearse(copy_network(self._mode))
        except Exception as error:
            shape = list(self._blank().shape)
            raise ValueError(
                f"the network fails on a float32 batch of the shape {shape} ({error_text(error):.400})"
            ) from error
        if not self._trainable():
            raise ValueError("the network has no trainable parameter; unfreeze a layer")

    def check(self) -> None:
        """Raises `ValueError` if the last activation keeps the network from returning logits or all targets."""
        if self._bounded_by is not None:
            raise ValueError(f"the network ends in a {self._bounded_by}, whose values are bounded; remove it")

    def learn(self, sources: Sequence[Source], rng: np.random.Generator) -> None:
        """Takes `steps` gradient steps on the labelled rows of the sources.

        Raises:
            ValueError: no row has a label, or training diverged.
        """
        optimizer = self.new_optimizer()

        def update(step: int) -> None:
            height = _cycle((step + 0.5) / self.steps)
            optimizer.betas = 0.95 - 0.1 * height, 0.999
            optimizer.step(self.rate * height)

        self.take_steps(sources, rng, update)

    def new_optimizer(self) -> Adam:
        """Returns an optimiser of the trainable parameters."""
        return Adam(self._trainable(), weight_decay=self._weight_decay)

    def take_steps(self, sources: Sequence[Source], rng: np.random.Generator, update: Callable[[int], None]) -> None:
        """Computes the gradients of `steps` minibatches. `update` gets the number of each step, and applies them.

        Raises:
            ValueError: no row has a label, or training diverged.
        """
        inputs, targets, weights = self.inputs.fit(sources)
        batches = rng.permutation(allocated_indices(weights, self.examples, rng)).reshape(self.steps, -1)
        try:
            self._train(inputs, targets, list(batches), rng, self._label_smoothing, update, may_diverge=False)
        except LossError as error:
            raise ValueError(
                f"training diverged at the learning rate {self.rate:g}; lower the option `rate`"
            ) from error

    def descend(
        self,
        labelled: Sequence[Source],
        batches: Sequence[NDArray[np.int64]],
        rng: np.random.Generator,
        *,
        rate: float,
        momentum: float,
        weight_decay: float,
        proximal: float,
    ) -> None:
        """Takes one step of SGD on the plain loss of each batch, as the local training of federated learning.

        Arguments:
            labelled: the rows; see `Inputs.labelled`.
            batches: the positions of the rows of each step.
            rng: the generator from which random layers are seeded.
            rate, momentum, weight_decay, proximal: as for `games.Exchange`.
        """
        used, positions = np.unique(np.concatenate(batches), return_inverse=True)  # Only these rows are encoded.
        ends = np.cumsum([len(source.batch) for source in labelled])
        parts = [
            source._replace(batch=source.batch.select(rows - end + len(source.batch)))
            for source, rows, end in zip(labelled, np.split(used, np.searchsorted(used, ends)), ends, strict=False)
            if len(rows)
        ]
        inputs, targets, _ = self.inputs.examples(parts)
        optimizer = LocalSGD(
            self._trainable(), rate=rate, momentum=momentum, weight_decay=weight_decay, proximal=proximal
        )
        constants = self.constants()
        batches = np.split(positions, np.cumsum([len(batch) for batch in batches])[:-1])
        self._train(inputs, targets, batches, rng, 0.0, lambda _: optimizer.step(), may_diverge=True)
        if changed := _changed_buffers(self.network, constants):
            warn_caller(
                f"training changed the buffer {min(changed)}, which is not exchanged because it stayed constant in "
                "trial passes before play; each player keeps its own values",
                UserWarning,
            )

    def fix_scaling(self, moments: Mapping[str, Moments]) -> None:
        """Standardises a table by these moments. The scaling is then no parameter, and `load` does not change it."""
        self.inputs.use_moments(moments)
        self._fixed_scaling = True

    def constants(self) -> dict[str, Tensor]:
        """Returns copies of the floating-point buffers that training does not change, such as masks."""
        return only(_copied_buffers(self.network), self._constants)

    def start_like(self, other: TorchPredictor) -> None:
        """Copies the parameters of another network, and the constants that have the same name and shape in both."""
        self.set_parameters(other.get_parameters())
        buffers = dict(self.network.named_buffers())
        for name, values in other.constants().items():
            if name in buffers and buffers[name].shape == values.shape:
                buffers[name].copy_(values)

    def get_parameters(self) -> dict[str, NDArray[Any]]:
        """Returns the trainable parameters, the buffers that training changes, and the scaling unless it is fixed."""
        with self._mode.training():
            arrays = copied_arrays(self.trained_tensors())
        if self._fixed_scaling:
            return arrays
        return arrays | {f"<inputs>.{name}": x.astype(np.float32) for name, x in self.inputs.state().items()}

    def buffer_names(self) -> set[str]:
        """Returns the names of the arrays of `get_parameters` that no gradient trains."""
        return self.get_parameters().keys() - dict(self.network.named_parameters())

    def set_parameters(self, parameters: Mapping[str, NDArray[Any]]) -> None:
        """Sets the parameters, given in the form that `get_parameters` returns."""
        if not self._fixed_scaling:
            self.inputs.load({name: parameters[f"<inputs>.{name}"] for name in self.inputs.state()})
        with self._mode.training():  # In evaluation mode, a layer may have merged its adapters into frozen weights.
            for name, values in self.trained_tensors().items():
                values.copy_(torch.as_tensor(parameters[name]))

    def state(self) -> State:
        """Returns a copy of the network's parameters and buffers, and of the scaling of its inputs."""
        return {"inputs": self.inputs.state(), "network": copied_arrays(self.network.state_dict())}

    def load(self, state: State) -> None:
        """Restores a result of `state()`."""
        if not self._fixed_scaling:
            self.inputs.load(state["inputs"])
        self.network.load_state_dict({name: torch.tensor(values) for name, values in state["network"].items()})

    def trained_tensors(self) -> dict[str, Tensor]:
        """Returns each floating-point tensor that training changes once. They share their memory with the network."""
        tensors: dict[str, Tensor] = {name: one for name, one in self.network.named_parameters() if one.requires_grad}
        varying = self.network.state_dict().keys() - self._constants
        tensors |= only(dict(self.network.named_buffers()), varying)
        return {name: one.detach() for name, one in tensors.items() if one.is_floating_point()}

    @abstractmethod
    def _read(self, output: object, rows: int) -> Tensor:
        """Returns the values in the network's output, `[rows, outputs]`, or raises `ValueError`."""

    @abstractmethod
    def _loss(self, outputs: Tensor, targets: NDArray[Any], label_smoothing: float) -> Tensor:
        """Returns the mean loss of a minibatch."""

    def _train(
        self,
        inputs: NDArray[np.float32],
        targets: NDArray[Any],
        batches: Sequence[NDArray[Any]],
        rng: np.random.Generator,
        label_smoothing: float,
        update: Callable[[int], None],
        *,
        may_diverge: bool,
    ) -> None:
        def losses(step: int) -> list[Tensor]:
            rows = batches[step]
            return [self._loss(self._outputs(inputs[rows]), targets[rows], label_smoothing)]

        self._trainer.descend(losses, update, len(batches), seed=int(rng.integers(2**63)), may_diverge=may_diverge)

    def _evaluate(self, batch: Batch) -> Array:
        """Returns the outputs in evaluation mode, `[n, outputs]`."""
        outputs = np.empty((len(batch), self.inputs.outputs))
        with inference(self.network), self._trainer.running():
            for start in range(0, len(batch), _CHUNK):
                rows = slice(start, start + _CHUNK)
                outputs[rows] = self._outputs(self.inputs.encode(batch.select(rows))).cpu().double().numpy()
        undefined = ~np.isfinite(outputs.max(axis=1))
        if undefined.any():  # An attack can ruin a network, which must then get a poor score instead of none.
            warn_caller(
                "the network's output is not finite for some rows, which get equal probabilities or the mean target",
                UserWarning,
            )
            outputs[undefined] = 0.0
        return outputs

    def _trainable(self) -> list[nn.Parameter]:
        with self._mode.training():
            return [parameter for parameter in self.network.parameters() if parameter.requires_grad]

    def _outputs(self, inputs: NDArray[np.float32]) -> Tensor:
        if len(inputs) == 1 and self._needs_two_rows:
            with running_statistics(self.network):  # Two equal rows have no variance to normalise by.
                return self._outputs(np.repeat(inputs, 2, axis=0))[:1]
        return self._read(self.network(self._tensor(inputs)), len(inputs))

    def _tensor(self, inputs: NDArray[np.float32]) -> Tensor:
        return torch.from_numpy(inputs).to(self._device).clone(memory_format=self._layout)

    def _blank(self) -> NDArray[np.float32]:
        return np.zeros((3, *self.inputs.shape), np.float32)

    def _rehearse(self, copied: ModeSwitch) -> None:
        """Finds out how the network behaves in training mode, by passes of a copy on random inputs."""
        network = copied.network
        blank = self._tensor(self._blank())
        before = _copied_buffers(network)
        with copied.training():
            for _ in range(_TRIAL_PASSES):
                outputs = self._read(network(torch.rand_like(blank)), len(blank))
            self._constants = before.keys() - _changed_buffers(network, before)
            for prefix, layer in network.named_modules():  # A random pass may have skipped a normalisation layer.
                if layer.training and getattr(layer, "track_running_stats", False):
                    self._constants -= dict(layer.named_buffers(prefix)).keys()
        self._bounded_by = _BOUNDED.get(type(outputs.grad_fn).__name__)
        try:
            with copied.training():
                self._read(network(blank[:1]), 1)
            self._read(network(blank[:1]), 1)
        except Exception:  # as with `squeeze()` or batch normalisation
            self._needs_two_rows = True

    def _prefer_channels_last(self) -> None:
        """Switches to the memory layout in which convolutions are fastest, unless the network cannot use it."""
        for self._layout in (torch.channels_last, torch.contiguous_format):
            for layer in self.network.modules():
                if isinstance(layer, nn.Conv2d):
                    layer.weight.data = layer.weight.data.clone(memory_format=self._layout)
            try:
                with inference(self.network):
                    self._outputs(self._blank())
            except RuntimeError:  # `Tensor.view` needs the contiguous layout
                continue
            return


@final
class TorchClassifier(TorchPredictor):
    """Trains a network that returns one logit per class, by cross-entropy; see `TorchPredictor` and `logits_in`."""

    def class_probabilities(self, batch: Batch) -> Array:
        """Returns the probability of each class, `[n, classes]`, computed in evaluation mode."""
        return torch.from_numpy(self._evaluate(batch)).softmax(1).numpy()

    def _read(self, output: object, rows: int) -> Tensor:
        return logits_in(output, rows, self.inputs.classes)

    def _loss(self, outputs: Tensor, targets: NDArray[Any], label_smoothing: float) -> Tensor:
        classes = torch.from_numpy(targets).to(self._device)
        return functional.cross_entropy(outputs, classes, label_smoothing=label_smoothing)


@final
class TorchRegressor(TorchPredictor):
    """Trains a network with one output, by half the squared error; see `TorchPredictor`.

    The network learns the standardised target, so that the same learning rate suits every unit. Its output y stands
    for the value `inputs.target_mean` + y × `inputs.target_deviation` of the variable.
    """

    def predict_values(self, batch: Batch) -> Array:
        """Returns the predicted target of each row, `[n]`, on the scale of its variable."""
        return self.inputs.target_mean + self._evaluate(batch)[:, 0] * self.inputs.target_deviation

    def _read(self, output: object, rows: int) -> Tensor:
        return values_in(output, rows, 1)

    def _loss(self, outputs: Tensor, targets: NDArray[Any], label_smoothing: float) -> Tensor:
        standardised = (targets - self.inputs.target_mean) / (self.inputs.target_deviation or 1.0)
        return functional.mse_loss(outputs[:, 0], torch.from_numpy(standardised).to(outputs)) / 2


def copied_arrays(tensors: dict[str, Tensor]) -> dict[str, NDArray[Any]]:
    """Returns contiguous NumPy copies of tensors on any device."""
    return {name: np.array(values.cpu().numpy(), order="C") for name, values in tensors.items()}


def _cycle(progress: float) -> float:
    """Returns the learning rate as a fraction of its peak. It rises and then falls along half a cosine wave each."""
    distance = 1 - progress / _WARM_UP if progress < _WARM_UP else (progress - _WARM_UP) / (1 - _WARM_UP)
    return (1 + math.cos(math.pi * distance)) / 2


def _copied_buffers(network: nn.Module) -> dict[str, Tensor]:
    """Returns copies of the floating-point buffers that `state_dict` includes."""
    buffers = only(dict(network.named_buffers()), network.state_dict())
    return {name: values.detach().clone() for name, values in buffers.items() if values.is_floating_point()}


def _changed_buffers(network: nn.Module, before: Mapping[str, Tensor]) -> set[str]:
    """Returns the names of the buffers that differ from their copies in `before`."""
    now = dict(network.named_buffers(remove_duplicate=False))
    return {name for name, old in before.items() if not old.nan_to_num().equal(now[name].nan_to_num())}
