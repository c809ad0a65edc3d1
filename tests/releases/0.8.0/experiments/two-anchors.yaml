name: two-anchors
description: Only two of ten players train on real data.
topology: {generator: complete, arguments: {n: 10}}
alpha: {self_weight: {"0": 0.5, "5": 0.5, default: 0.0}}
model: {family: categorical, dimension: 6, smoothing: 1.0}
play: {moves: 2000, samples: 200}
