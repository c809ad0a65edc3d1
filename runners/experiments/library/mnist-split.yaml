name: mnist-split
description: Two neural networks with MNIST digits 0-4 and 5-9 (paper, experiment A).
cares_about: all
topology: {generator: complete, arguments: {n: 2}}
alpha: {self_weight: 0.5}
data:
  source: mnist
  options: {binarize: 0.4375}
  split: {kind: label, options: {assignment: [[0, 1, 2, 3, 4], [5, 6, 7, 8, 9]]}}
  holdout: 0.01
  judge: true
model:
  kind: hvae
  options:
    latents: {z0: 12, z1: 64}
    networks: {width: 300}
    batch: 100
    steps: 20
    rate: 0.002
    decay: 2000.0
    corruption: 0.001
gossip: {balanced: false, encoding: plain}
play: {runner: ray, rate: null, every: 5.0, moves: 250, samples: 1000, measure: 2000, measurements: 31, regret_steps: 1}
variants:
  baseline:
    everything: {topology.arguments: {n: 1}, alpha.self_weight: 1.0, data.split: {kind: whole}}
  scale:
    paper:
      model.options:
        latents: {z0: 30, z1: 100}
        architecture: paper-digits
        batch: 1000
        steps: 1
        rate: 0.0001
        corruption: 0.001
      play.moves: 1000000
      play.every: 60.0
    small:  # 10,000 images, narrower networks and a quarter of the steps.
      data.options.part: validation
      model.options.networks: {width: 128, depth: 1}
      model.options.steps: 25
      model.options.rate: 0.004
      model.options.decay: 500.0
      play.moves: 50
  method:
    hvae: {}
    mixture:  # Unlike the HVAE, it uses the labels. Like it, it does not protect its rows.
      model: {kind: low-rank-mixture, release: public, options: {covariance: auto}}
      play: &few-moves {runner: rounds, moves: 5, samples: 3000, measure: 2000, measurements: 2}
    flow-matching:  # It uses the labels too.
      model: {kind: flow-matching, personal: {kind: null}}
      play: *few-moves
