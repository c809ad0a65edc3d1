name: leak
description: Accuracy and membership inference on Fashion-MNIST with the default settings, with and without protection.
experiment:
  name: leak
  topology: {generator: ring, arguments: {n: 5}}
  # The attacks need rows that a player has not trained on.
  data: {source: fashion-mnist, test: {part: test}, split: {kind: label, options: {classes_per_player: 2}}, holdout: 0.5}
  play: {runner: rounds, measure: 0, measurements: 2, baseline: false}
vary:
  data.train_rows: [300, 2000]
  model.options.faithful: [false, true]
seeds: 3
paired: true
curves: false
measure: {membership: {}}
