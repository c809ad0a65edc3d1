name: mixed-models
description: Two kinds of models gossip digits asynchronously, on a simulated clock.
cares_about: all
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
  # Even players cluster the images of each digit, and learn the quantiles of each pixel in each cluster.
  kind: low-rank-mixture
  options: {rows_per_cluster: 30, max_clusters: 2}
  # Odd players fit one Gaussian to each digit.
  players:
    "1": &gaussian {kind: conditional-gaussian, options: {covariance: per-class, components: 24, smoothing: 0.02}}
    "3": *gaussian
    "5": *gaussian
    "7": *gaussian
    "9": *gaussian
network:
  compute: {kind: lognormal, sigma: 0.5}
  latency: {kind: exponential, mean: 0.2}
  loss: 0.1
# The seed determines when players move and messages arrive, so the load on the machine does not affect the result.
play: {runner: ray, mode: asynchronous, clock: simulated, moves: 10, samples: 300}
