name: poisson
description: 100 players on a ring move asynchronously (Poisson clocks).
topology: {generator: ring, arguments: {n: 100}}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4, start: reference}
network: {compute: {kind: exponential}}
play: {runner: virtual, moves: 150, samples: 4000, every: 0.5}
