name: crowd
description: 100 small neural networks with two digits each learn all ten.
topology: {generator: small_world, arguments: {n: 100, k: 4, p: 0.2}, seed: 1}
alpha: {self_weight: 0.3}
data:
  source: digits
  options: {binarize: 0.5}
  split: {kind: label, options: {classes_per_player: 2}}
  holdout: 0.0
model:
  kind: hvae
  options:
    label: true
    class_prior: learned
    publish_latents: false
    latents: {z0: 4, z1: 8}
    networks: {width: 32}
    batch: 50
    warmup: 100
    steps: 20
    rate: 0.01
play: {runner: rounds, moves: 10, samples: 200, measure: 1000, measurements: 6}
