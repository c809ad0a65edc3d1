# The folder runs/data must hold blood-cells/train.parquet and blood-cells/test.parquet.
# Their columns `image` and `label` contain the eight cell types of Acevedo et al. (2020), as the central 200 pixels at 28×28.
name: blood-cells-patches
description: Accuracy on blood cells with patch features, for eight players with one class each.
experiment:
  name: blood-cells-patches
  topology: {generator: complete, arguments: {n: 8}}
  alpha: {self_weight: 0.125}
  data:
    source: images
    file: runs/data/blood-cells/train.parquet
    label: label
    test: {file: runs/data/blood-cells/test.parquet}
    encoders: {x: patches}
    split: {kind: label, options: {classes_per_player: 1}}
    holdout: 0.035  # The attacks need rows that a player has not trained on.
  model:
    personal: {kind: mlp, sample: 1}
  gossip: {every: null, balanced: true, encoding: compact-32}
  play: {runner: rounds, moves: 1, samples: 6000, measure: 0}
seeds: 3
curves: false
measure: {membership: {}}
