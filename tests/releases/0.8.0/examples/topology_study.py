"""
A study of topologies
=====================

The topology determines whose data reaches which player, how similar the models become, how fast they converge and how
close they come to the equilibrium. A study runs many graphs with several seeds each, and collects the results in one
table.
"""

# %%
# Some properties follow from the graph without a run. Here every player gives the weight 0.2 to its own data, and the
# means of the players' data are random.

import numpy as np

from nashgossip.topology import attach_alpha, effective_sources, generate_graph, homogenisation, influence

shapes = {
    "path": generate_graph("path", n=16),
    "ring": generate_graph("ring", n=16),
    "torus": generate_graph("torus", m=4, n=4),
    "star": generate_graph("star", n=16),
    "complete": generate_graph("complete", n=16),
    "small world": generate_graph("small_world", n=16, k=4, p=0.2, seed=1),
    "scale-free": generate_graph("scale_free", n=16, m=2, seed=1),
    "directed cycle": generate_graph("directed_cycle", n=16),
}
rng = np.random.default_rng(0)
means = rng.normal(0.0, 1.0, (16, 8))
alone = homogenisation(attach_alpha(shapes["ring"], self_weight=1.0), means)
for name, shape in shapes.items():
    G = attach_alpha(shape, self_weight=0.2)
    likeness = 1 - homogenisation(G, means) / alone
    largest = influence(G).mean(axis=0).max()
    print(
        f"{name:15} effective sources {effective_sources(G).mean():5.2f}, largest mean influence {largest:.2f}, "
        f"models closer to each other by {likeness:.0%}"
    )

# %%
# On a star, every player learns from the centre, whose data then makes up nearly half of the average model. A complete
# graph makes the models about as similar without a dominant player. On a path, distant players have little influence on
# each other.
#
# ``study`` runs a grid of settings in parallel, with several seeds each. This example runs a part of the built-in study
# ``topology-zoo``; ``nashgossip study topology-zoo`` runs all of it. Each graph has 36 Gaussian players, which move
# halfway to their best response in each round (step size 0.5). In a notebook, a study is displayed as a table of means
# over seeds with their standard errors.

import tempfile

from nashgossip.runners import study
from nashgossip.runners.studies import draw_curves, draw_scatter

folder = tempfile.TemporaryDirectory()
graphs = ["ring", "torus", "star", "complete", "small world", "directed cycle"]
zoo = study("topology-zoo", out=f"{folder.name}/zoo", settings=[f"vary.graph={graphs}", "seeds=2"])
zoo

# %%
# The measured convergence rates (slopes of the log-error per round) agree with the predicted ones to within about 2 %.
# The star and the complete graph converge fastest, and rings slowest, because their errors must travel over many edges.

for row in zoo.table.to_pylist():
    measured, predicted = row["measured_rate"], row["predicted_rate"]
    print(f"{row['graph']:15} seed {row['replicate']}: measured rate {measured:.4f}, predicted {predicted:.4f}")

rates = draw_scatter(zoo, zoo.file.figures["rates"])
floors = draw_scatter(zoo, zoo.file.figures["floors"])

# %%
# The last plot shows the error over time, with 95 % confidence bands over the seeds.

curves = draw_curves(zoo, zoo.file.figures["convergence"])
folder.cleanup()
