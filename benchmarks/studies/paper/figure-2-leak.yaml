name: figure-2-leak
description: Membership inference on the messages of figure-2-small.
experiment: fashion
variants:
  members:  # Each player has this many training images per class, and holds out as many.
    "10": {data.split.options.rows_per_class: 20}
    "100": {data.split.options.rows_per_class: 200}
set: {scale: small, model: {kind: low-rank-mixture, release: public, options: {covariance: auto}}, data.holdout: 0.5, data.test: null, play.workers: 1, play.baseline: false}
vary:
  members: ["10", "100"]
seeds: 3
curves: false
measure: [membership]
