# The folder runs/data must hold cifar10/train.parquet and cifar10/test.parquet.
# Their columns `image` and `label` contain CIFAR-10 (Krizhevsky, 2009) in its official split.
name: cifar10-patches
description: Accuracy on CIFAR-10 with patch features, for ten players with one class each.
experiment:
  name: cifar10-patches
  topology: {generator: complete, arguments: {n: 10}}
  alpha: {self_weight: 0.1}
  data:
    source: images
    file: runs/data/cifar10/train.parquet
    label: label
    test: {file: runs/data/cifar10/test.parquet}
    encoders: {x: patches}
    split: {kind: label, options: {classes_per_player: 1}}
    holdout: 0.035  # The attacks need rows that a player has not trained on.
  model:
    release: public
    personal: {kind: mlp, sample: 1}
  gossip: {every: null, balanced: true, encoding: compact-32}
  play: {runner: rounds, moves: 1, samples: 6000, measure: 0}
seeds: 3
curves: false
measure: {membership: {}}
