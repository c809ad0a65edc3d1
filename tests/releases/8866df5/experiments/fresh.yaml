name: fresh
description: Every listener gets rows of its own, for less noise.
topology: {generator: complete, arguments: {n: 10}}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4, start: reference}
gossip: {fresh: true}
network: {compute: {kind: exponential}}
play: {runner: virtual, moves: 200, samples: 500, every: 1.0}
