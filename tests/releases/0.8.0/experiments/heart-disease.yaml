name: heart-disease
description: Four real hospitals predict heart disease in their own patients.
cares_about: own
topology: {generator: complete, arguments: {n: 4}}
alpha: {self_weight: 0.3}
data:
  source: heart-disease
  options: {one_hot: true}
  holdout: 0.34
model:  # Gaussian classes with one covariance: linear discriminant analysis
  kind: conditional-gaussian
  options: {smoothing: 1.0}
play: {runner: rounds, moves: 40, samples: 1000, measurements: 21}
variants:
  method:
    game: {}
    learned: {alpha.rule: learned}
    alone: {alpha.self_weight: 1.0}
    pooled: {alpha.self_weight: 1.0, data.pool: true}
  split:
    random: {}
    flamby: {data.options.flamby_split: true, data.holdout: 0.0}
  rows:
    all: {}
    few: {data.train_rows: 25}
  classifier:
    gaussian: {}
    naive-bayes: {data.options.one_hot: false, model: {kind: naive-bayes}}
