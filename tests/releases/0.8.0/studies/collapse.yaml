name: collapse
description: How fast do models lose their diversity without real data?
experiment:
  name: collapse
  topology: {generator: ring, arguments: {n: 10}, seed: 1}
  alpha: {self_weight: 0.0, anchored: false}
  data: {rows: 100, holdout: 0.0}
  model: {family: bernoulli, dimension: 100, smoothing: 1.0}
  play: {moves: 120, samples: 20, every: 1, measure: 0}
variants:
  graph:
    ring of 9: {topology.generator: ring, topology.arguments: {n: 9}}
    ring of 10: {topology.generator: ring, topology.arguments: {n: 10}}
    complete: {topology.generator: complete, topology.arguments: {n: 10}}
    star: {topology.generator: star, topology.arguments: {n: 10}}
    small world: {topology.generator: small_world, topology.arguments: {n: 10, k: 4, p: 0.2}}
vary:
  model.family: [bernoulli, gaussian-diagonal]
  alpha.self_weight: [0.0, 0.01, 0.1]
  graph: [ring of 9, ring of 10, complete, star, small world]
seeds: 10
measure: [collapse]
figures:
  variance: {kind: scatter, x: variance_predicted, y: [variance_measured], by: graph, title: variance of the models after 120 rounds}
  kept: {x: alpha.self_weight, y: [variance_measured, variance_predicted], by: graph, where: {model.family: bernoulli}, title: variance of Bernoulli models after 120 rounds}
