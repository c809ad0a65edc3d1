name: data-or-parameters
description: Ten players train a small network on clothing images, by exchanging synthetic images or parameters.
topology: {generator: regular, arguments: {n: 10, d: 4}, seed: 1}
alpha: {self_weight: 0.2}
data:
  source: fashion-mnist
  options: {part: fit, size: 14}
  test: {part: test}
  split: {kind: label, options: {classes_per_player: 2, assignment: niid-bench}}
  holdout: 0.0
  train_rows: 600
model:
  kind: low-rank-mixture
  personal: {kind: mlp, options: {steps: 1000}, sample: 2, curve: true}
gossip: {balanced: true, encoding: compact-8}
network: {compute: 0.3 s, example_time: 0.02 ms, latency: 25 ms, uplink: 10 Mbit/s}
play: {runner: virtual, mode: synchronous, moves: 2, samples: 1000, measure: 0}
