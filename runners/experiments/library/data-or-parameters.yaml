name: data-or-parameters
description: Ten players train a small network on clothing images, by exchanging synthetic images or parameters.
topology: {generator: regular, arguments: {n: 10, d: 4}, seed: 1}  # Its diameter is 2.
alpha: {self_weight: 0.2}
data:
  source: fashion-mnist
  options: {part: fit, size: 14}
  test: {part: test}
  split: {kind: label, options: {classes_per_player: 2, assignment: niid-bench}}
  holdout: 0.0
  train_rows: 600
model:
  kind: low-rank-mixture
  personal: {kind: mlp, options: {steps: 1000}, sample: 2}
gossip: {balanced: true, encoding: compact-8}
network:
  # Both compute times are about seven times those measured on one server core, as on a small device.
  compute: 1.5 s
  example_time: 0.1 ms
  latency: 25 ms
  uplink: {default: 10 Mbit/s, server: 100 Mbit/s}
play: {runner: virtual, mode: synchronous, moves: 2, samples: 1000, measure: 0, baseline: false}
variants:
  regime:
    base: {}
    mild-skew: {data.split: {kind: dirichlet, options: {concentration: 0.5, capped: true, minimum: 10}}}
    iid: {data.split: {kind: iid}}
    ring: {topology: {generator: ring, arguments: {n: 10}}, alpha.self_weight: 0.33, play.moves: 5}
    slow-links: {network.uplink: {default: 1 Mbit/s, server: 10 Mbit/s}}
    churn: {network.churn: {up: 15 s, down: 5 s}}
    large-model: {model.personal.options.width: 512, network.example_time: 0.2 ms}
  method:
    short-game: {}  # It stops after as many exchanges as the graph's diameter.
    game: {play.moves: 8, play.time_limit: 16 s, play.measurements: 5, model.personal.curve: true}
    d-psgd: &parameters
      play.exchange: d-psgd
      play.moves: 1000
      play.time_limit: 20 s
      play.measurements: 21
      gossip: {}
      model.personal.options: {}  # The exchange sets the number of steps.
      regime=large-model: {model.personal.options.width: 512}
    fedavg: {<<: *parameters, play.exchange: fedavg}
    gossip-learning: {<<: *parameters, play.exchange: gossip-learning, play.mode: asynchronous, play.every: 0.5}
  scored:
    test: {}
    validation: {data.test.part: validation}
