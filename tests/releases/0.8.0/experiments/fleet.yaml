name: fleet
description: Players stored as arrays on a random graph, by default 100,000.
topology: {generator: array_k_out, arguments: {n: 100000, k: 8}, seed: 1}
model: {family: bernoulli, dimension: 16, smoothing: 1.0, start: common}
data: {spread: 4.0}
play: {runner: fleet, mode: synchronous, moves: 60}
