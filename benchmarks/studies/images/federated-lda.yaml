name: federated-lda
description: How accurate is a linear discriminant whose sufficient statistics a server averages once?
experiment: niid-bench
variants:
  baseline:
    lda:
      model: {kind: conditional-gaussian}
      gossip: {}
      play: {runner: rounds, exchange: fedavg, moves: 1, measure: 0, baseline: false}
set: {split: one-class}
vary:
  baseline: [lda]
  dataset: [fashion, mnist]
seeds: 1  # The average holds the statistics of all rows, whatever the seed and the split.
curves: false
tune:
  for: [baseline, dataset]
  set: {scored: validation}
  candidates:
    lda:
      - {model.options.smoothing: 0.03}
      - {model.options.smoothing: 0.3}
      - {model.options.smoothing: 3.0}
      - {model.options.smoothing: 30.0}
      - {model.options.smoothing: 300.0}
