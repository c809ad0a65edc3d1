name: niid-bench
description: Ten players with label skew exchange generated images, and each trains a CNN on them (NIID-Bench).
topology: {generator: complete, arguments: {n: 10}}
alpha: {self_weight: 0.1}
data:
  source: fashion-mnist
  options: {part: train}
  test: {part: test}
  split: {kind: label, options: {classes_per_player: 2, assignment: niid-bench}}
  holdout: 0.0
model:
  kind: low-rank-mixture
  options: {covariance: auto}
  personal: {kind: cnn, sample: 2}  # Each CNN takes half a minute, so two random players are scored.
gossip: {every: null, balanced: true, encoding: compact-8}
play: {runner: rounds, moves: 1, samples: 6000, measure: 200}
variants:
  dataset:
    fashion: {}
    mnist: {data.source: mnist}
  split:
    one-class: {data.split: {kind: label, options: {classes_per_player: 1}}}
    two-classes: {}
    dirichlet: {data.split: {kind: dirichlet, options: {concentration: 0.5, capped: true, minimum: 10}}}
  graph:
    complete: {}
    ring:  # Five exchanges carry every class to every player.
      topology.generator: ring
      alpha.self_weight: 0.33
      gossip.every: 1
      play.moves: 5
      play.samples: 12000
  capacity:  # Smaller clusters give better images, and leak more about the private ones.
    default: {}
    high: {model.options.rows_per_cluster: 50}
  generator:
    mixture: {}
    mixed:  # Each neural player takes about three CPU minutes.
      model.players:
        "0": {kind: flow, options: {latent: 32}}
        "3": {kind: flow, options: {latent: 32}}
        "6": {kind: flow, options: {latent: 32}}
  method:
    game: {}
    fedavg:  # The benchmark's own protocol, which takes more than an hour on one core.
      play.exchange: {kind: fedavg, options: {epochs: 10, batch: 64, rate: 0.01, momentum: 0.9}}
      play.moves: 50
      play.measure: 0
      play.measurements: 11
      model.personal.sample: 1  # All players hold the same global model.
      gossip: {}
  scored:
    test: {}
    validation: {data.options.part: fit, data.test.part: validation}
