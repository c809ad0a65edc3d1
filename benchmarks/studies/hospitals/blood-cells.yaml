# First run: python -m benchmarks.studies.hospitals.prepare_blood_cells
# Needs: --trust benchmarks.studies.hospitals.weights
# The logistic regression also needs: --vary method=logistic --trust sklearn.linear_model
# Each seed holds out another fifth of the training images. The sites have 1,000, 174, 48 and 148 test images, in the order below.
name: blood-cells
# The patients of the test images may also occur in training.
description: Which of four real sources of blood cells gain on their own test images, with fixed and learned weights?
experiment:
  name: blood-cells
  topology: {generator: complete, arguments: {n: 4}}
  data:
    source: images
    label: label
    encoders: {x: patches}
    players:
      barcelona: {file: runs/blood-cells/train/barcelona.parquet, test: {file: runs/blood-cells/test/barcelona.parquet}}
      bccd: {file: runs/blood-cells/train/bccd.parquet, test: {file: runs/blood-cells/test/bccd.parquet}}
      cellavision: {file: runs/blood-cells/train/cellavision.parquet, test: {file: runs/blood-cells/test/cellavision.parquet}}
      jiangxi: {file: runs/blood-cells/train/jiangxi.parquet, test: {file: runs/blood-cells/test/jiangxi.parquet}}
  gossip: {balanced: false, encoding: plain}
  play: {runner: rounds, moves: 2, samples: 1000, measure: 0}
variants:
  method:
    alone: {alpha.self_weight: 1.0, play.moves: 1}
    fixed: {}
    learned: {alpha.rule: learned}
    lda: {model.kind: conditional-gaussian, play.exchange: fedavg, play.moves: 1, play.baseline: false}
    pooled: {alpha.self_weight: 1.0, data.pool: true, play.moves: 1}
    logistic:  # Each site trains alone. Play it with --vary method=logistic --trust sklearn.linear_model.
      alpha.self_weight: 1.0
      model: {kind: naive-bayes, personal: {kind: "sklearn.linear_model:LogisticRegression", options: {max_iter: 1000}}}
      play.moves: 1
      play.baseline: false
vary:
  method: [alone, fixed, learned, lda, pooled]
seeds: [0, 1, 2]
curves: false
measure:
  players: {single: true}
  benchmarks.studies.hospitals.weights:self_weights: {}
objective: max:accuracy_mean
tune:
  for: [method]
  set:
    data.players:
      barcelona: {file: runs/blood-cells/fit/barcelona.parquet, test: {file: runs/blood-cells/validation/barcelona.parquet}}
      bccd: {file: runs/blood-cells/fit/bccd.parquet, test: {file: runs/blood-cells/validation/bccd.parquet}}
      cellavision: {file: runs/blood-cells/fit/cellavision.parquet, test: {file: runs/blood-cells/validation/cellavision.parquet}}
      jiangxi: {file: runs/blood-cells/fit/jiangxi.parquet, test: {file: runs/blood-cells/validation/jiangxi.parquet}}
  seeds: [100]
  candidates:
    alone: &clusters
      - {model.options.rows_per_cluster: 25}
      - {model.options.rows_per_cluster: 60}
      - {model.options.rows_per_cluster: 150}
    fixed: *clusters
    learned: *clusters
    pooled: *clusters
    lda:
      - {model.options.smoothing: 1.0}
      - {model.options.smoothing: 5.0}
      - {model.options.smoothing: 25.0}
    logistic:
      - {model.personal.options.C: 0.01}
      - {model.personal.options.C: 0.1}
      - {model.personal.options.C: 1.0}
figures:
  sites: {kind: dots, x: method, y: [accuracy_barcelona, accuracy_bccd, accuracy_cellavision, accuracy_jiangxi], title: accuracy on each site's own test images}
