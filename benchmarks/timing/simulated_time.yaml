name: simulated-time
description: Players with Fashion-MNIST images gossip asynchronously, with latency, limited bandwidth, loss and churn.
topology: {generator: regular, arguments: {n: 100, d: 4}, seed: 1}
alpha: {self_weight: 0.2}
data:
  source: fashion-mnist
  options: {part: train}
  split: {kind: label, options: {classes_per_player: 2}}
  holdout: 0.0
  train_rows: 300
model: {kind: low-rank-mixture, options: {covariance: auto}}
gossip: {balanced: true, encoding: compact-8}
network:
  compute: {kind: exponential, mean: 1 s}
  latency: 50 ms
  uplink: 50 Mbit/s
  loss: 0.1
  churn: {up: 20 s, down: 2 s}
play: {runner: virtual, moves: 5, samples: 200, measure: 0, baseline: false}
variants:
  case:
    images: {}
    d-psgd:
      play.exchange: {kind: d-psgd, options: {steps: 5}}
      model.personal: {kind: cnn, sample: 1}
      gossip: {}
    small-images: {data.options.size: 10, play.samples: 100}
    thousand:  # Each player has 60 images on average.
      topology.arguments.n: 1000
      data.options.size: 7
      data.train_rows: 60
      data.test: {part: test}
      model.personal: {kind: mlp, sample: 5, options: {steps: 500}}
      play.moves: 8
