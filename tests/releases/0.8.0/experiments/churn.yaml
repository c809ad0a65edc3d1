name: churn
description: Players and links fail and recover, and messages are delayed.
topology: {generator: small_world, arguments: {n: 20, k: 4, p: 0.2}}
model: {family: bernoulli, dimension: 8, smoothing: 1.0}
network:
  compute: {kind: pareto, shape: 2.5}
  latency: {kind: lognormal, mean: 0.5, sigma: 1.0}
  loss: 0.1
  churn: {up: 50.0, down: 5.0}
  link_churn: {up: 50.0, down: 5.0}
  partitions: [{start: 100.0, end: 130.0, groups: [["0", "1", "2", "3", "4"]]}]
play: {runner: virtual, moves: 400, samples: 500}
