name: mnist-leak
description: Membership inference on one message of a mixture of MNIST digits, by the size of its clusters.
experiment:
  name: mnist-leak
  topology: {generator: complete, arguments: {n: 2}}
  data:
    source: mnist
    options: {part: fit}
    split: {kind: label, options: {assignment: [[6], [7]]}}
    holdout: 0.05
  model: {kind: low-rank-mixture, options: {covariance: auto}}
  gossip: {every: null, balanced: false, encoding: plain}
  play: {runner: rounds, moves: 1, samples: 6000, measure: 0, baseline: false}
vary:
  model.options.rows_per_cluster: [50, 300]
seeds: 3
paired: true
curves: false
measure: [membership]
