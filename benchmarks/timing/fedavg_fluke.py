"""Runs fluke's FedAvg on a task that `fedavg_peer.py` wrote. That script starts it in fluke's environment."""

import sys
import time

import torch
from fluke import DDict, FlukeENV
from fluke.algorithms.fedavg import FedAVG
from fluke.data import DataSplitter, DummyDataContainer, FastDataLoader
from fluke.evaluation import ClassificationEval


def main(task_file: str, result_file: str) -> None:
    """Trains the network of a task, and saves its accuracy, its parameters and the CPU seconds of training."""
    torch.set_num_threads(1)
    task = torch.load(task_file, weights_only=False)  # The task contains the network itself, not only its weights.
    classes, options = task["classes"], task["options"]
    FlukeENV().set_seed(task["seed"])
    FlukeENV().set_eval_cfg(server=False)

    # By default, fluke drops a last batch of one row.
    loaders = [
        FastDataLoader(x, y, num_labels=classes, batch_size=options["batch"], shuffle=True, skip_singleton=False)
        for x, y in task["clients"]
    ]
    test = FastDataLoader(*task["test"], num_labels=classes, batch_size=250, skip_singleton=False)
    client = DDict(
        batch_size=options["batch"],
        local_epochs=options["epochs"],
        loss="CrossEntropyLoss",
        optimizer=DDict(name="SGD", lr=options["rate"], momentum=options["momentum"]),
        scheduler=None,
        persistency=False,  # Otherwise a client keeps its momentum between rounds.
    )
    splitter = DataSplitter(DummyDataContainer(loaders, [None] * len(loaders), test, classes))
    fedavg = FedAVG(len(loaders), splitter, DDict(model=task["network"], client=client, server=DDict(weighted=True)))

    began = time.process_time()
    fedavg.run(task["rounds"], eligible_perc=1.0)
    training = time.process_time() - began

    accuracy = fedavg.server.evaluate(ClassificationEval(1, classes), test, task["rounds"])["accuracy"]
    parameters = dict(fedavg.server.model.state_dict())
    torch.save({"accuracy": accuracy, "training": training, "parameters": parameters}, result_file)


if __name__ == "__main__":
    main(*sys.argv[1:])
