name: fleet-million
description: A million players on a random graph, stored as arrays.
topology: {generator: array_k_out, arguments: {n: 1000000, k: 8}, seed: 1}
model: {family: gaussian, dimension: 16, start: common}
data: {spread: 4.0}
play: {runner: fleet, mode: synchronous, moves: 40, every: 2}
