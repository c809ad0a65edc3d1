"""Lightning modules in the styles of its tutorials. All take rows of `SIZE` values, and use no random numbers."""

import copy

import lightning
import torch
from torch import nn

SIZE = 4


class Unlabelled(lightning.LightningModule):
    def __init__(self, rate=0.05):
        super().__init__()
        self.save_hyperparameters()
        self.layer = nn.Linear(SIZE, SIZE)

    def error(self, x):
        return (self.layer(x) - x.flip(1)).square().mean()

    def training_step(self, batch, batch_idx):
        x, _ = batch
        loss = self.error(x)
        self.log("train_loss", loss, prog_bar=True)
        return loss

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), self.hparams.rate, momentum=0.9)

    def sample(self, n):
        return self.layer(torch.randn(n, SIZE, device=self.device))


class TakesATensor(Unlabelled):
    form = "x"

    def training_step(self, batch):
        return {"loss": self.error(batch.view(-1, SIZE)), "rows": len(batch)}


class TakesTheFirstEntry(Unlabelled):
    def training_step(self, batch, batch_idx):
        return None if batch_idx == 1 else self.error(batch[0])


class Scheduled(Unlabelled):
    def configure_optimizers(self):
        adam = torch.optim.AdamW(self.parameters(), 0.05, weight_decay=0.5)
        by_step = {"scheduler": torch.optim.lr_scheduler.ExponentialLR(adam, 0.9), "interval": "step"}
        return [adam], [by_step, torch.optim.lr_scheduler.StepLR(adam, 1, 0.5)]


class WithHooks(Unlabelled):
    def __init__(self):
        super().__init__()
        self.average = copy.deepcopy(self.layer).requires_grad_(False)

    def error(self, x):
        return (1 + self.global_step + 10 * self.current_epoch) * super().error(x)

    def configure_optimizers(self):
        return {"optimizer": torch.optim.SGD(self.layer.parameters(), 0.1)}

    def configure_gradient_clipping(self, optimizer, gradient_clip_val=None, gradient_clip_algorithm=None):
        self.clip_gradients(optimizer, gradient_clip_val=3.0, gradient_clip_algorithm="norm")

    def on_train_batch_end(self, outputs, batch, batch_idx):
        self.average.weight.lerp_(self.layer.weight.detach(), 0.3)

    def on_train_epoch_end(self):
        self.average.bias.add_(1)


class Adversarial(Unlabelled):
    def __init__(self):
        super().__init__()
        self.automatic_optimization = False
        self.critic = nn.Linear(SIZE, 1)

    def training_step(self, batch):
        x, _ = batch
        for optimizer, sign in zip(self.optimizers(), (1, -1), strict=True):
            self.toggle_optimizer(optimizer)
            loss = sign * (self.critic(self.layer(x)).tanh() - self.critic(x).tanh()).mean()
            self.log_dict({"loss": loss})
            self.manual_backward(loss)
            optimizer.step()
            optimizer.zero_grad()
            self.untoggle_optimizer(optimizer)

    def configure_optimizers(self):
        return [torch.optim.Adam(part.parameters(), 0.05) for part in (self.layer, self.critic)], []


class Conditional(lightning.LightningModule):
    def __init__(self, shape, classes):
        super().__init__()
        self.means = nn.Embedding(classes, shape[0])

    def training_step(self, batch, batch_idx):
        x, y = batch
        self.logger.experiment.add_histogram("x", x)
        return (self.means(y) - x).square().mean()

    def configure_optimizers(self):
        return torch.optim.Adam(self.parameters(), 0.1)

    def sample(self, n, y):
        return self.means(y) + 0.1 * torch.randn(n, self.means.embedding_dim, device=self.device)
