name: ppca
description: Membership inference on three PPCA players with about 20 training images of each class of Fashion-MNIST.
experiment:
  name: ppca
  topology: {generator: ring, arguments: {n: 3}}
  alpha: {self_weight: 0.4}
  data: {source: fashion-mnist, options: {part: validation}, split: {kind: iid, options: {rows: 400}}, holdout: 0.5}
  model: {kind: ppca}
  play: {runner: rounds, moves: 3, samples: 500, measure: 0, baseline: false}
seeds: [0, 1, 2]
curves: false
measure: [membership]
