name: digits-hvae
description: Two small neural networks with five digits each learn all ten.
cares_about: all
topology: {generator: complete, arguments: {n: 2}}
alpha: {self_weight: 0.5}
data:
  source: digits
  options: {binarize: 0.5}
  split: {kind: label, options: {assignment: [[0, 1, 2, 3, 4], [5, 6, 7, 8, 9]]}}
  judge: true
model:
  kind: hvae
  options: {latents: {z0: 8, z1: 24}, networks: {width: 100}, batch: 100, steps: 20, rate: 0.002, decay: 2000.0}
play: {runner: ray, rate: null, every: 2.0, moves: 200, samples: 1000, measure: 2000, measurements: 41, regret_steps: 1}
variants:
  baseline:
    everything: {topology.arguments: {n: 1}, alpha.self_weight: 1.0, data.split: {kind: whole}}
