name: digits
description: Ten players with two digits each (label skew) learn all ten.
cares_about: all
seed: 1
topology:
  generator: small_world
  arguments: {n: 10, k: 4, p: 0.2}
  seed: 1
alpha: {scheme: uniform, self_weight: 0.3}
data:
  source: digits
  options: {binarize: 0.5}
  split: {kind: label, options: {classes_per_player: 2}}
model:
  family: class-conditional-bernoulli
  smoothing: 1.0
play: {runner: ray, moves: 150, samples: 200, rate: 10.0, measure: 2000}
