name: demo
description: Ten players with two handwritten digits each learn to generate all ten.
cares_about: all
seed: 1
topology:
  generator: small_world
  arguments: {n: 10, k: 4, p: 0.2}
  seed: 1
alpha: {scheme: uniform, self_weight: 0.3}
data:
  source: digits
  noise: 0.02 # dequantises the 17 grey levels, so that the images have a density
  split: {kind: label, options: {classes_per_player: 2}}
model:
  family: class-conditional-gaussian-full
  smoothing: 0.1
  step: {size: 0.7} # averages over several messages, as a rare class has fewer rows in one than an image has pixels
# Synchronous rounds make the result independent of the load on the machine. The experiment `digits` is asynchronous.
play: {runner: ray, mode: synchronous, moves: 40, samples: 500, measure: 2000}
