name: x-rays
description: Six simulated hospitals with different rates of pneumonia classify chest X-rays.
cares_about: all
topology: {generator: complete, arguments: {n: 6}}
alpha: {self_weight: 0.3}
data:
  source: medmnist
  options: {file: pneumoniamnist.npz, part: train, classes: 2}
  test: {part: test}
  split: {kind: dirichlet, options: {concentration: 1.0, minimum: 300}}
  holdout: 0.0
  train_rows: 200  # The other images of a hospital are held out, as membership inference needs.
  blind: true  # Hospitals have the same images with and without a privacy budget.
model:
  kind: low-rank-mixture
  options: {covariance: auto}
  personal: {kind: mlp, own_rows: private, options: {steps: 200, rate: 0.002, standardise: true}}
gossip: {every: null, balanced: false, encoding: compact-8}
play: {runner: rounds, moves: 1, samples: 400, measure: 0, baseline: true}
variants:
  method:
    game: {}
    alone: &alone  # The generator is unused, so it is the cheapest one.
      alpha.self_weight: 1.0
      model.kind: naive-bayes
      model.options: {}
      gossip: {}
      play.baseline: auto
    pooled: {<<: *alone, data.pool: true}
    fedavg:
      model.kind: naive-bayes
      model.options: {}
      model.personal: {kind: mlp, options: {standardise: true}}
      gossip: {}
      play: {runner: rounds, exchange: {kind: fedavg, options: {steps: 10}}, moves: 30, measure: 0}
    lda:  # A server averages the sufficient statistics of a linear discriminant.
      model: {kind: conditional-gaussian, options: {smoothing: 0.3}}
      gossip: {}
      play.exchange: fedavg
  scored:
    test: {}
    validation: {data.test.part: val}
