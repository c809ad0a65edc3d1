# Add --trust benchmarks.studies.convergence.networks --trust sklearn.linear_model
# For the game on Ray, also add --vary models=mixed --vary alpha.self_weight=0.5 --set seeds=1
name: which-networks-converge
description: Distance, accuracy and leak of a VAE, a GAN, flow matching and the default mixture under label skew.
experiment:
  name: networks
  cares_about: all
  topology: {generator: complete, arguments: {n: 4}}
  data:
    source: digits
    test_share: 0.2
    split: {kind: label, options: {assignment: [[0, 1, 2], [3, 4], [5, 6, 7], [8, 9]]}}
  model:
    kind: low-rank-mixture
    personal: {kind: "sklearn.linear_model:LogisticRegression", options: {rows: 2000, max_iter: 300}, own_rows: generated}
  gossip: {balanced: false, encoding: plain}
  play: {runner: rounds, moves: 5, samples: 1000, baseline: false}
variants:
  models:
    mixture: {model.release: public, model.options: {covariance: auto}}
    vae: {model.kind: &vae "benchmarks.studies.convergence.networks:VAE", model.options: &steps {warmup: 200, steps: 100}}
    gan: {model.kind: &gan "benchmarks.studies.convergence.networks:GAN", model.options: *steps}
    flow-matching: {model.kind: flow-matching, model.options: *steps}
    mixed:  # Player 0 keeps the mixture.
      model.players:
        "1": {kind: *vae, options: *steps}
        "2": {kind: *gan, options: *steps}
        "3": {kind: flow-matching, options: *steps}
      play.runner: ray
      play.clock: simulated
      play.moves: 8
      network.compute.kind: exponential
      cluster.players_per_actor: 2
vary:
  models: [mixture, vae, gan, flow-matching]
  alpha.self_weight: [0.2, 0.5, 0.8]
seeds: 3
paired: true
curves: false
measure: [membership]
