name: alpha-sweep
description: How does the self-weight affect the convergence rate and the similarity of the models, on three graphs?
experiment:
  name: alpha
  topology: {generator: ring, arguments: {n: 36}, seed: 1}
  data: {spread: 16.0}
  model: {family: gaussian, dimension: 256, step: {size: 0.5}}
  play: {runner: fleet, mode: synchronous, precision: float64, moves: 200, samples: 100000, measure: 0}
variants:
  graph:
    ring: {topology.generator: ring, topology.arguments: {n: 36}}
    small world: {topology.generator: small_world, topology.arguments: {n: 36, k: 4, p: 0.2}}
    complete: {topology.generator: complete, topology.arguments: {n: 36}}
vary:
  graph: [ring, small world, complete]
  alpha.self_weight: [0.02, 0.05, 0.1, 0.2, 0.3, 0.5, 0.7, 0.9]
seeds: 3
measure: [graph, likeness, {reach: {floors: 1.5}}]
figures:
  speed: {x: alpha.self_weight, y: [measured_rate, predicted_rate], by: graph, title: convergence by self-weight}
  likeness: {x: alpha.self_weight, y: [likeness], by: graph, title: "similarity: 1 − model distance ÷ data distance"}
  sources: {x: alpha.self_weight, y: [effective_sources], by: graph, y_scale: log, title: effective sources of a model}
  rates: {kind: scatter, x_scale: log, y_scale: log, x: predicted_rate, y: [measured_rate], by: graph, title: convergence rate}
