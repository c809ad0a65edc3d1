name: memory
description: How much variance do models lose if receivers keep or discard old synthetic data?
experiment:
  name: memory
  topology: {generator: ring, arguments: {n: 9}}
  alpha: {self_weight: 0.0, anchored: false}
  data: {rows: 100, holdout: 0.0}
  model: {family: bernoulli, dimension: 50, smoothing: 1.0}
  play: {moves: 200, samples: 20, every: 1, measure: 0}
variants:
  memory:
    replace: {gossip.memory: replace}
    ten messages: {gossip.memory: 10}
    200 rows: {gossip.memory: {budget: 200}}
    accumulate: {gossip.memory: accumulate}
  graph:
    ring: {}
    complete: {topology.generator: complete}
    star: {topology.generator: star}
vary:
  memory: [replace, ten messages, 200 rows, accumulate]
  graph: [ring, complete, star]
  alpha.self_weight: [0.0, 0.05, 0.3]
seeds: 3
measure: [collapse]
objective: max:variance_left
figures:
  variance: {kind: scatter, x: variance_predicted, y: [variance_measured], by: memory, title: variance of the models after 200 rounds}
  noise: {kind: scatter, x: noise_predicted, y: [noise_measured], by: memory, x_scale: log, y_scale: log, title: error of the model means after 200 rounds}
