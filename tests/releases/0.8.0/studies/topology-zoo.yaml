name: topology-zoo
description: Which topology is best? Convergence rate, noise floor and influence on twelve graphs of 36 players.
experiment:
  name: zoo
  topology: {generator: ring, arguments: {n: 36}, seed: 1}
  alpha: {self_weight: 0.1}
  data: {spread: 16.0}
  model: {family: gaussian, dimension: 256, step: {size: 0.5}}
  play: {runner: fleet, mode: synchronous, precision: float64, moves: 200, samples: 100000, measure: 0}
variants:
  graph:
    ring: {topology.generator: ring, topology.arguments: {n: 36}}
    path: {topology.generator: path, topology.arguments: {n: 36}}
    grid: {topology.generator: grid, topology.arguments: {m: 6, n: 6}}
    torus: {topology.generator: torus, topology.arguments: {m: 6, n: 6}}
    tree: {topology.generator: tree, topology.arguments: {n: 36}}
    star: {topology.generator: star, topology.arguments: {n: 36}}
    complete: {topology.generator: complete, topology.arguments: {n: 36}}
    regular: {topology.generator: regular, topology.arguments: {n: 36, d: 4}}
    small world: {topology.generator: small_world, topology.arguments: {n: 36, k: 4, p: 0.2}}
    scale-free: {topology.generator: scale_free, topology.arguments: {n: 36, m: 2}}
    two communities: {topology.generator: planted_partition_graph, topology.arguments: {l: 2, k: 18, p_in: 0.4, p_out: 0.01}}
    directed cycle: {topology.generator: directed_cycle, topology.arguments: {n: 36}}
vary:
  graph: [ring, path, grid, torus, tree, star, complete, regular, small world, scale-free, two communities, directed cycle]
seeds: 3
measure: [graph, likeness, {reach: {floors: 1.5}}]
objective: min:measured_rate
figures:
  rates: {kind: scatter, x_scale: log, y_scale: log, x: predicted_rate, y: [measured_rate], by: graph, title: convergence rate on twelve graphs}
  floors: {kind: scatter, x: predicted_noise_floor_rms, y: [equilibrium_error_rms], by: graph, title: noise floor}
  likeness: {kind: scatter, x: distance_predicted, y: [distance_measured], by: graph, title: distance between models}
  convergence: {kind: curves, y: [error_rms], by: graph, y_scale: log, title: convergence}
