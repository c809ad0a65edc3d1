name: private-images
description: Ten players with one class each exchange differentially private images, and train a CNN on generated images alone.
topology: {generator: complete, arguments: {n: 10}}
alpha: {self_weight: 0.1}
data:
  source: mnist
  options: {part: train}
  test: {part: test}
  split: {kind: label, options: {classes_per_player: 1}}
  holdout: 0.0
model:
  kind: low-rank-mixture
  # With generated own rows, the CNN never sees a private image. It takes half a minute, so one random player is scored.
  personal: {kind: cnn, own_rows: generated, sample: 1}
privacy: {epsilon: 1.0, delta: 1.0e-5}
gossip: {every: null, balanced: true, encoding: compact-8}
play: {runner: rounds, moves: 1, samples: 6000, measure: 0}
variants:
  dataset:
    mnist: {}
    fashion: {data.source: fashion-mnist}
  budget:
    tight: {}
    loose: {privacy.epsilon: 10.0}
  graph:
    complete: {}
    ring:  # Players move asynchronously, and a class needs five hops to reach the opposite player.
      topology.generator: ring
      alpha.self_weight: 0.33
      gossip.every: 1
      play.runner: virtual
      play.moves: 8
  scored:
    test: {}
    validation: {data.options.part: fit, data.test.part: validation}
