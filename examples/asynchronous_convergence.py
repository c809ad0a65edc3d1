"""
A study of asynchronous convergence
===================================

In asynchronous play no player waits for another. Each move takes an exponentially distributed time, and uses the
messages that had arrived when it began. Every message arrives with a delay τ, measured in units of the mean time of a
move. This example measures how much the resulting staleness slows convergence.
"""

# %%
# The convergence rate, which is the slope of the log-error over time, has the closed form
# :math:`2 W_0(\sqrt{\rho} \, \tau e^{\tau/2} / 2) / \tau - 1`, which is :math:`\sqrt{\rho} - 1` without delay. Here W₀
# is the Lambert function, and ρ is the spectral radius of the weights between players.

import numpy as np

from nashgossip.games import Game, Gaussian, PlayerSpec, predict
from nashgossip.games.theory import Schedule
from nashgossip.topology import attach_alpha, generate_graph

G = attach_alpha(generate_graph("ring", n=20), self_weight=0.3)
family, rng = Gaussian((4,)), np.random.default_rng(0)
data = {i: family.sample(rng.normal(30.0, 1.0, 4), 50, rng) for i in G}
game = Game(G, {i: PlayerSpec(family, data=data[i], start="reference", samples=200) for i in G})

delays = [0.0, 0.5, 1.0, 2.0]
slopes = [predict(game, Schedule("poisson", delay=delay)).asymptotic_rate for delay in delays]
for delay, slope in zip(delays, slopes, strict=True):
    print(f"τ = {delay}: predicted convergence rate {slope:.3f}")

# %%
# The ``virtual`` engine is a discrete-event simulation, in which a ``Network`` sets the durations of moves and
# messages. Each run is long enough for the error to reach its noise floor and stay there.

from nashgossip.runners import Duration, Link, Network, Virtual, play

runs = []
for delay, slope in zip(delays, slopes, strict=True):
    network = Network(compute=Duration("exponential"), link=Link(latency=Duration("constant", delay)))
    runs.append(play(game, Virtual(network), seed=1, moves=round(14 / abs(slope))))

# %%
# The formula gives the rate of the mean error over all random orders of moves, so a single run can converge at a
# different rate. Each run therefore logs the messages that every move learned from. Replaying this log gives the
# expected convergence rate and noise floor of that particular run.

import matplotlib.pyplot as plt

figure, panels = plt.subplots(1, 2, figsize=(9, 3.6), layout="constrained")
for k, (delay, run) in enumerate(zip(delays, runs, strict=True)):
    print(f"τ = {delay}: {run.outcome}; " + "; ".join(run.diagnosis.reasons[1:]))
    times, errors = zip(*((r.time, r.error_rms) for r in run.trace), strict=True)
    panels[0].semilogy(times, errors, color=f"C{k}", label=f"τ = {delay}")
    panels[0].fill_between(times, *run.prediction.replay.band()[1:], color=f"C{k}", alpha=0.3)
    panels[1].plot(delay, run.rate, "o", color=f"C{k}")
    panels[1].plot(delay, run.prediction.rate, "_", markersize=20, color=f"C{k}")
panels[0].set(
    xlabel="time (moves per player)",
    ylabel="RMS distance to equilibrium (data units)",
    title="Measured error and predicted band (± 2 s.d.)",
)
panels[0].legend(frameon=False)
panels[1].plot([], [], "ko", label="measured in this run")
panels[1].plot([], [], "k_", markersize=20, label="predicted from the moves of this run")
panels[1].plot(delays, slopes, "k--", label="formula (rate of the mean error)")
panels[1].set(
    xlabel="delay τ (moves per player)",
    ylabel="slope of the log-error (per move)",
    title="Convergence rate",
    ylim=(None, 0),
)
panels[1].legend(frameon=False)
plt.show()
