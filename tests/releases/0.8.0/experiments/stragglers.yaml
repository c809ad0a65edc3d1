name: stragglers
description: Compute times are heavy-tailed, and one player is ten times slower.
topology: {generator: small_world, arguments: {n: 20, k: 4, p: 0.2}}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4, start: reference}
network: {compute: {kind: pareto, shape: 1.8}, speed: {"7": 0.1}}
play: {runner: virtual, moves: 400, samples: 500}
