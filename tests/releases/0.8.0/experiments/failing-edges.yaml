name: failing-edges
description: Edges of the graph fail at random and recover.
topology: {generator: regular, arguments: {n: 20, d: 4}}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4, start: reference}
changes: {kind: failing-edges, failure_rate: 0.005, repair_rate: 0.05}
play: {runner: virtual, moves: 400, samples: 2000}
