name: rewiring
description: A fifth of the edges are rewired every 50 moves.
topology: {generator: small_world, arguments: {n: 20, k: 4, p: 0.1}}
model: {family: gaussian, dimension: 4}
changes: {kind: rewiring, every: 50.0, fraction: 0.2}
play: {runner: virtual, moves: 400, samples: 2000}
