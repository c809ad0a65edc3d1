name: damping
description: A step size of 0.5 slows convergence and reduces the noise.
topology: {generator: ring, arguments: {n: 100}}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4, start: reference, step: {size: 0.5}}
network: {compute: {kind: exponential}}
play: {runner: virtual, moves: 200, samples: 2000, every: 1.0}
