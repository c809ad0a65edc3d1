name: hospitals
description: Five simulated hospitals diagnose breast cancer, each from different features.
topology: {generator: ring, arguments: {n: 5}}
alpha: {self_weight: 0.3}
data:
  source: breast-cancer
  split: {kind: iid, options: {rows: 25}}
  holdout: 0.0
  test_share: 0.4
model:
  kind: conditional-gaussian
  options: {smoothing: 2.0, step: {horizon: 10}}
  players:  # each feature is measured by two hospitals, neighbours on the ring
    "0": {options: {variables: [diagnosis, texture, radius, perimeter, area]}}
    "1": {options: {variables: [diagnosis, perimeter, area, compactness, concavity]}}
    "2": {options: {variables: [diagnosis, compactness, concavity, concave_points, symmetry]}}
    "3": {options: {variables: [diagnosis, concave_points, symmetry, fractal_dimension, smoothness]}}
    "4": {options: {variables: [diagnosis, fractal_dimension, smoothness, texture, radius]}}
play: {runner: rounds, moves: 100, samples: 1000, measure: 2000, measurements: 11}
variants:
  method:
    listening: {}
    alone: {alpha.self_weight: 1.0}
    pooled: {alpha.self_weight: 1.0, data.pool: true}
  graph:
    ring: {}
    complete: {topology.generator: complete}
    diagnosis:  # Only hospitals that share no feature are connected.
      topology: {generator: circulant_graph, arguments: {n: 5, offsets: [2]}}
