name: loss
description: Half of all messages are lost, which lowers the convergence rate by a third.
topology: {generator: ring, arguments: {n: 100}}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4, start: reference}
network: {compute: {kind: exponential}, loss: 0.5}
play: {runner: virtual, moves: 200, samples: 4000, every: 1.0}
