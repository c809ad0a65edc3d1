name: self-weight
description: Membership inference on digits by self-weight.
experiment: digits
set: {play.runner: rounds, play.moves: 20, play.samples: 100, play.measure: 0, play.baseline: false, data.holdout: 0.5}
vary:
  alpha.self_weight: [0.1, 0.5, 0.9]
seeds: [2, 3, 4]  # The ridge penalty of the least-squares attack was chosen with seed 1.
curves: false
measure: [membership]
