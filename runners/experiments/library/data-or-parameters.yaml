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
  release: public  # The parameter methods do not protect their rows either.
  sender: generate
  options: {covariance: shared, rows_per_cluster: 60}
  personal: {kind: mlp, options: {steps: 1500, standardise: true}, sample: 2}
gossip: {balanced: true, encoding: compact-8}
network:
  # Both compute times are about seven times those measured on one server core, as on a small device.
  compute: 1.5 s
  example_time: 0.1 ms
  latency: 25 ms
  uplink: {default: 10 Mbit/s, server: 100 Mbit/s}
play: {runner: virtual, mode: synchronous, moves: 2, samples: 1000, measure: 0, baseline: false}
variants:
  dataset:
    fashion: {}
    mnist: {data.source: mnist}
  regime:
    base: {}
    mild-skew: {data.split: {kind: dirichlet, options: {concentration: 0.5, capped: true, minimum: 10}}}
    iid: {data.split: {kind: iid}}
    ring: {topology: {generator: ring, arguments: {n: 10}}, alpha.self_weight: 0.33, play.moves: 5}
    slow-links: {network.uplink: {default: 1 Mbit/s, server: 10 Mbit/s}, play.samples: 300}
    churn: {network.churn: {up: 15 s, down: 5 s}}
    large-model: {model.personal.options.width: 512, network.example_time: 0.2 ms}
    hundred:  # The images and messages are smaller, because the game fits 4,100 mixtures.
      topology.arguments.n: 100
      alpha.self_weight: 0.1
      data.options.size: 7
      data.train_rows: 120
      data.holdout: 0.2  # Membership inference needs rows that a player has not trained on.
      model.options.rows_per_cluster: 35
      model.personal.sample: 3
      play.samples: 500
      play.moves: 8
  method:
    short-game:  # It stops when all classes have crossed the graph, and then trains the classifier.
      regime=large-model: {model.personal.options.steps: 1100}
    game: &continual
      model.personal.training: continual
      model.personal.options.steps: 150
      play.moves: 40
      play.time_limit: 20 s
      play.measurements: 21
      regime=large-model: {model.personal.options.steps: 75}
      regime=hundred: &forty-exchanges {play.time_limit: null, model.personal.options.steps: 100}
    relay: &forwarding  # A move fits no generator, and the classifier gets the time that this saves.
      <<: *continual
      play.exchange: relay
      network.compute: 0.15 s
      model.personal.options.steps: 360
      regime=large-model: {model.personal.options.steps: 180}
    flooding:
      <<: *forwarding
      play.exchange: flooding
      model.options.rows_per_cluster: 150  # Finer generators do not fit into its memory.
      regime=hundred: {<<: *forty-exchanges, model.options: {covariance: separate, rows_per_cluster: 300}}
    d-psgd: &parameters
      play.exchange: d-psgd
      play.moves: 250
      play.time_limit: 20 s
      play.measurements: 21
      gossip: {}
      model.personal.options: {standardise: true}  # The exchange sets the number of steps.
      regime=large-model: {model.personal.options.width: 512}
    relay-sgd: {<<: *parameters, play.exchange: relay-sgd}
    fedavg: {<<: *parameters, play.exchange: fedavg}
    gossip-learning: {<<: *parameters, play.exchange: gossip-learning, play.mode: asynchronous, play.every: 0.5}
    lda:  # A server averages the sufficient statistics of a linear discriminant.
      model: {kind: conditional-gaussian, options: {smoothing: 0.03}}
      gossip: {}
      network.compute: 0.15 s
      network.example_time: null
      play.exchange: fedavg
      play.moves: 1
    pooled:  # Each player has the real rows of all, and its generator is unused.
      data.pool: true
      alpha.self_weight: 1.0
      model.kind: naive-bayes
      model.options: {}
      model.personal.options.steps: 2800
      gossip: {}
      play.moves: 1
      play.baseline: auto
      regime=hundred: {model.personal.options.steps: 4100}
  scored:
    test: {}
    validation: {data.test.part: validation}
