name: partition
description: A network partition splits the players for 100 moves.
topology: {generator: complete, arguments: {n: 10}}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4, start: reference}
network:
  compute: {kind: exponential}
  partitions: [{start: 100.0, end: 200.0, groups: [["0", "1", "2", "3", "4"]]}]
play: {runner: virtual, moves: 600, samples: 500}
