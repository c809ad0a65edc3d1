name: stratified
description: Membership inference on independent and on stratified messages.
experiment: digits
set: {play.runner: rounds, play.moves: 20, play.measure: 0, play.baseline: false, data.holdout: 0.5, data.train_rows: 20}
variants:
  sent:
    independent: {}
    equal error: {gossip.sampling: stratified, play.samples: 37}
    equal size: {gossip.sampling: stratified}
vary:
  sent: [independent, equal error, equal size]
seeds: [2, 3, 4, 5]  # The ridge penalty of the least-squares attack was chosen with seed 1.
curves: false
measure: [membership]
