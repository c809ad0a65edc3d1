name: verifiers
description: How does a correct or a biased verifier shift the equilibrium?
experiment:
  name: verifiers
  topology: {generator: ring, arguments: {n: 9}}
  alpha: {self_weight: 0.3}
  data: {rows: 200, holdout: 0.0, spread: 0.1}
  model: {family: gaussian-diagonal, dimension: 1}
  play: {moves: 100, samples: 500, every: 1, measure: 0}
variants:
  verifier:
    none: {}
    right: {verifier: {kind: near, options: {point: 0.0}}}
    biased: {verifier: {kind: near, options: {point: 2.0}}}
  graph:
    ring: {}
    complete: {topology.generator: complete}
    star: {topology.generator: star}
vary:
  verifier: [none, right, biased]
  graph: [ring, complete, star]
seeds: 3
measure: [level]
figures:
  level: {kind: scatter, x: level_predicted, y: [level_measured], by: verifier, title: effect of a verifier on the mean}
