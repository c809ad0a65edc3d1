name: fresh
description: Each receiver gets its own sample, which reduces the noise.
topology: {generator: complete, arguments: {n: 10}}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4, start: reference}
gossip: {fresh: true}
network: {compute: {kind: exponential}}
play: {runner: virtual, moves: 200, samples: 500, every: 1.0}
