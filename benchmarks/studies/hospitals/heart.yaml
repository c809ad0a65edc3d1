# Needs: --trust benchmarks.studies.hospitals.metrics
name: heart
description: Four hospitals predict heart disease in their own patients, on random splits.
experiment: heart-disease
set:
  play.measure: 0
  play.measurements: 2
  play.metrics:
    own_accuracy: benchmarks.studies.hospitals.metrics:own_accuracy
    own_auc: benchmarks.studies.hospitals.metrics:own_auc
    logistic_accuracy: benchmarks.studies.hospitals.metrics:logistic_accuracy
    logistic_auc: benchmarks.studies.hospitals.metrics:logistic_auc
variants:
  training:  # Without messages, the first fit is final.
    game: {}
    alone: {alpha.self_weight: 1.0, play.moves: 1}
    pooled: {alpha.self_weight: 1.0, data.pool: true, play.moves: 1}
vary:
  rows: [all, few]
  training: [alone, game, pooled]
seeds: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19]
curves: false
measure: [players]
objective: max:own_accuracy
