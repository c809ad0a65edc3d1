name: three-kinds
description: Three kinds of models learn digits from each other.
cares_about: all
topology: {generator: complete, arguments: {n: 3}}
alpha: {self_weight: 0.4}
data:
  source: digits
  noise: 0.05
  split: {kind: label, options: {assignment: [[0, 1, 2, 3], [4, 5, 6], [7, 8, 9]]}}
  judge: true
model:
  kind: hvae
  players:
    "0": {kind: hvae, options: {latents: {z0: 8, z1: 24}, publish_latents: false, networks: {width: 128}, batch: 128, steps: 200, rate: 0.002, decay: 1000.0}}
    "1": {kind: flow, options: {transforms: 4, hidden: [128, 128], bins: 4, batch: 128, steps: 200, rate: 0.002, scaling: [0.3, 0.3]}}
    "2": {kind: gaussian-mixture, options: {n_components: 40, reg_covar: 0.001, rows: 1500}}
play: {runner: rounds, workers: 2, moves: 18, samples: 1000, measure: 2000, measurements: 10, regret_steps: 1}
