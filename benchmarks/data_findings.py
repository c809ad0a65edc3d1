"""Prints the findings of the checks of prepared data, to show that they raise no false alarms.

    data_findings.py [EXPERIMENT_OR_DATA ...]

Without arguments, it checks all built-in experiments. A table is checked as `nashgossip run` drafts it, with its last
column as the label.
"""

import sys
import warnings
from pathlib import Path

from nashgossip.games.data.sources.cells import TABLE_SUFFIXES, read_cells
from nashgossip.runners.experiments.drafting.draft import draft_experiment
from nashgossip.runners.experiments.drafting.file_kinds import names_data
from nashgossip.runners.experiments.experiment import Experiment
from nashgossip.runners.experiments.files.loading import experiment_names, load_experiment
from nashgossip.runners.experiments.sections.data.loading import data_findings, prepared_data
from nashgossip.runners.experiments.sections.topology.graph import topology_graph


def main() -> None:
    warnings.simplefilter("ignore")
    for name in sys.argv[1:] or experiment_names():
        try:
            messages = messages_of(experiment_for(name))
        except ValueError as error:
            messages = [f"not checked: {error!s:.200}"]
        print(f"{name}: {'; '.join(messages) or 'no finding'}", flush=True)


def experiment_for(name: str) -> Experiment:
    if not names_data(name):
        return load_experiment(name)
    settings = []
    if name.removesuffix(".gz").endswith(TABLE_SUFFIXES) and not name.endswith(".parquet"):
        settings.append(f"data.label='{read_cells(name).frame.columns[-1]}'")
    return draft_experiment(Path(name), settings).experiment()


def messages_of(experiment: Experiment) -> list[str]:
    if experiment.data.source == "synthetic":
        return ["not checked: synthetic rows"]
    return data_findings(experiment, prepared_data(experiment, list(topology_graph(experiment))))


if __name__ == "__main__":
    main()
