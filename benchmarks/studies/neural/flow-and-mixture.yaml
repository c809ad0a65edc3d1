name: flow-and-mixture
description: A flow and a mixture with five MNIST digits each exchange images once.
topology: {generator: edges, arguments: {edges: [[flow, mixture]]}}
alpha: {self_weight: 0.5}
data:
  source: mnist
  options: {part: train}
  split: {kind: label, options: {assignment: [[0, 1, 2, 3, 4], [5, 6, 7, 8, 9]]}}
  holdout: 0.0
model:
  kind: low-rank-mixture
  players:
    flow: {kind: flow, options: {latent: 16, warmup: 1500, steps: 1500}}
play: {runner: rounds, workers: 1, moves: 1, samples: 6000, measure: 200, baseline: false}
