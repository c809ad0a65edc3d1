name: leak
description: Accuracy, bytes and membership inference on Fashion-MNIST with two classes per player, by capacity and message size.
experiment: niid-bench
# The attacks need rows that a player has not trained on.
set: {data.holdout: 0.035, model.personal.sample: 1, play.measure: 0}
vary:
  capacity: [default, high]
  play.samples: [1000, 6000]
seeds: 3
curves: false
measure: {membership: {}}
