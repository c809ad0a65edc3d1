description: Does every exponential family reach its predicted noise floor?
experiment:
  name: families
  topology: {generator: scale_free, arguments: {n: 10, m: 2}}
  data: {spread: 16.0}
  model: {family: gaussian, dimension: 4, smoothing: 1.0}
  play: {moves: 110, samples: 32, measure: 0, baseline: false}
vary:
  model.family:
    - gaussian
    - gaussian-diagonal
    - gaussian-full
    - bernoulli
    - categorical
    - poisson
    - exponential
    - product
    - class-conditional-gaussian
    - class-conditional-gaussian-diagonal
    - class-conditional-gaussian-full
    - class-conditional-bernoulli
    - class-conditional-categorical
    - class-conditional-poisson
    - class-conditional-exponential
    - class-conditional-product
  gossip.sampling: [independent, stratified]
seeds: 3
curves: false
measure: ["benchmarks.studies.theory.metrics:floor_ratio"]
