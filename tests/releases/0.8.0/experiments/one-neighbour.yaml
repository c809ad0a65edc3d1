name: one-neighbour
description: Players send to one neighbour at a time, which reduces traffic.
topology: {generator: regular, arguments: {n: 100, d: 4}}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4, start: reference}
gossip: {fan_out: 1}
network: {compute: {kind: exponential}}
play: {runner: virtual, moves: 200, samples: 4000, every: 1.0}
