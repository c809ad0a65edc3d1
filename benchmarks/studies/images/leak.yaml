name: leak
description: Accuracy and membership inference on Fashion-MNIST with the default settings, with and without protection.
experiment:
  name: leak
  topology: {generator: ring, arguments: {n: 5}}
  # Further rows are held out, and the attacks compare them with the training rows.
  data: {source: fashion-mnist, options: {part: train}, test: {part: test}, split: {kind: label, options: {classes_per_player: 2, assignment: random}}}
  play: {runner: rounds, measure: 0, measurements: 2, baseline: false}
vary:
  data.train_rows: [150, 1000]
  model.release: [protected, public]
seeds: 3
paired: true
curves: false
measure: {membership: {}}
