"""
A study of asynchronous convergence
===================================

Nobody waits for anybody: players move at the ticks of Poisson clocks, and every message is τ late, in units of the
mean time between two moves of a player. How much does staleness cost?
"""

# %%
# Theory has a formula for the speed: the slope of the log-error is :math:`W_0(\rho \tau e^\tau) / \tau - 1`, with W₀
# the Lambert function and ρ the spectral radius.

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
    print(f"τ = {delay}: slope {slope:.3f}")

# %%
# The engine ``virtual`` plays the same players in virtual time. A network says how long moves and messages take. Each
# run is long enough for the error to fall to its noise floor and stay there.

from nashgossip.runners import Duration, Link, Network, Virtual, play

runs = []
for delay, slope in zip(delays, slopes, strict=True):
    network = Network(compute=Duration("exponential"), link=Link(latency=Duration("constant", delay)))
    runs.append(play(game, Virtual(network), seed=1, moves=round(14 / abs(slope))))

# %%
# Chance decides who moves when, so that a single run is faster or slower than the formula. But the run has on record
# which messages each move learned from. From these moves theory says exactly how fast this run should have been, and on
# which error it should have ended.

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
    xlabel="moves per player",
    ylabel="distance to the equilibrium",
    title="distance, and the band that its moves predict",
)
panels[0].legend(frameon=False)
panels[1].plot(delays, slopes, "k--", label="formula: mean over many runs")
panels[1].set(xlabel="delay τ", title="slope: measured ●, predicted for this run —", ylim=(None, 0))
panels[1].legend(frameon=False)
plt.show()
