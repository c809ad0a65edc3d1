name: delay
description: Messages take three moves to arrive.
topology: {generator: ring, arguments: {n: 100}}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4, start: reference}
network: {compute: {kind: exponential}, latency: {kind: constant, mean: 3.0}}
play: {runner: virtual, moves: 200, samples: 4000, every: 1.0}
