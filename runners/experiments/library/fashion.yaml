name: fashion
description: Four players with few labels classify Fashion-MNIST (paper, experiment B).
topology: {generator: complete, arguments: {n: 4}}
alpha: {self_weight: 0.4}
# Mixtures learn from the public rows, because the paper's generators do not protect their rows either.
# Players exchange once, because rows that have passed through several models are less useful.
gossip: {every: null, balanced: false, encoding: plain}
data:
  source: fashion-mnist
  options: {part: train}
  test: {part: test}
  split: {kind: few, options: {rows_per_class: 50}}
  holdout: 0.0
model:
  kind: hvae
  options: {label: true, publish_latents: false, batch: 100, warmup: 2000, steps: 20, rate: 0.002, decay: 1000.0, restart: true, corruption: 0.01, latents: {z0: 4, z1: 8}}
  players:
    "0": {options: {latents: {z0: 4, z1: 8}, networks: {width: 32}}}
    "1": {options: {latents: {z0: 8, z1: 16}, networks: {width: 64}}}
    "2": {options: {latents: {z0: 12, z1: 24}, networks: {width: 128}}}
    "3": {options: {latents: {z0: 16, z1: 32}, networks: {width: 256}}}
play: {runner: rounds, workers: 2, moves: 50, samples: 20000, measure: 200, measurements: 6}
variants:
  scale:
    paper:
      alpha.self_weight: 0.25
      gossip.every: 1
      model.options.warmup: null
      model.options.architecture: paper-fashion
      model.options.batch: 2000
      model.options.steps: 1
      model.options.rate: 0.0001
      model.options.decay: null
      model.players:
        "0": {options: {latents: {z0: 4, z1: 8}, networks: {width: 2, hidden: 88}}}
        "1": {options: {latents: {z0: 8, z1: 16}, networks: {width: 4, hidden: 136}}}
        "2": {options: {latents: {z0: 12, z1: 24}, networks: {width: 8, hidden: 184}}}
        "3": {options: {latents: {z0: 16, z1: 32}, networks: {width: 16, hidden: 232}}}
      play.moves: 200000
      play.samples: 500
      play.every: 1000
    small:  # Mixtures generate the messages, and perceptrons of four sizes classify.
      alpha.self_weight: 0.25
      model:
        kind: low-rank-mixture
        release: public
        options: {covariance: auto}
        personal: {kind: mlp, options: {steps: 500, rate: 0.01, weight_decay: 0.1, standardise: true}}
        players:
          "0": {personal: {options: {width: 16}}}
          "1": {personal: {options: {width: 32}}}
          "2": {personal: {options: {width: 64}}}
          "3": {personal: {options: {width: 128}}}
      play: {runner: rounds, moves: 1, samples: 4000, measure: 0, measurements: 2}
  images:  # With scale=paper, a step uses all of a player's images and as many rows from each neighbour.
    "10": {data.split.options.rows_per_class: 10, scale=paper: {model.options.batch: 400, play.samples: 100}}
    "50": {data.split.options.rows_per_class: 50, scale=paper: {model.options.batch: 2000, play.samples: 500}}
    "100": {data.split.options.rows_per_class: 100, scale=paper: {model.options.batch: 4000, play.samples: 1000}}
    "500": {data.split.options.rows_per_class: 500, scale=paper: {model.options.batch: 20000, play.samples: 5000}}
  method:  # The studies in benchmarks/studies/paper chose the learning rate and weight decay of the personal models.
    cooperative:
      scale=small:
        images=10: &regularised {model.personal.options.weight_decay: 2.0}
    cooperative-pca:  # One Gaussian per class generates the messages, and the network only classifies.
      model.options.learns: classifier
      model.options.generator: {kind: conditional-gaussian, options: {covariance: per-class, components: 10, smoothing: 1.0}}
      model.options.warmup: 20
      model.options.steps: 100
      model.options.restart: false
      play.moves: 10
      scale=small:
        model.kind: conditional-gaussian
        model.options: {covariance: per-class, components: 10, smoothing: 1.0}
        play.moves: 1
    symmetric:
      alpha.self_weight: 1.0
      model.options.warmup: null
      scale=small:
        model.options: {covariance: auto}
        model.personal.own_rows: generated
        play.samples: 12000  # as many generated rows as a cooperating player receives
        model.personal.options.rate: 0.003
        model.personal.options.weight_decay: 2.0
        images=500: &plentiful {model.personal.options.rate: 0.01, model.personal.options.weight_decay: 0.1}
    discriminative:
      alpha.self_weight: 1.0
      model.options.warmup: null
      model.options.learns: classifier
      play.measure: 0
      scale=small:
        model.kind: naive-bayes  # The generator is unused, and this one is the fastest.
        model.options: {}
        model.personal.options.weight_decay: 2.0
        images=500: *plentiful
    distillation:
      alpha.self_weight: 1.0
      model.options.warmup: null
      model.options.learns: classifier
      play.measure: 0
      data.distil: true
      scale=small:
        model.kind: naive-bayes
        model.options: {}
        images=10: *regularised
    pooled:  # Each player has the real images of all four.
      alpha.self_weight: 1.0
      model.options.warmup: null
      model.options.learns: classifier
      play.measure: 0
      data.pool: true
      scale=small:
        model.kind: naive-bayes
        model.options: {}
        images=10: *regularised
    optimal:  # Each player has the whole training set.
      alpha.self_weight: 1.0
      model.options.warmup: null
      model.options.learns: classifier
      play.measure: 0
      data.split: {kind: whole}
      scale=small:
        model.kind: naive-bayes
        model.options: {}
    cooperative-mixture:  # A mixture generates the messages, and a personal CNN classifies.
      model: {kind: low-rank-mixture, release: public, options: {covariance: auto}, personal: {kind: cnn, options: {steps: 1200, rate: 0.01}}}
      alpha.self_weight: 0.25
      gossip.every: null
      play.moves: 1
      play.samples: 6000
      play.measure: 0
    cooperative-flow-matching:  # The same with a network as the generator.
      model:
        kind: flow-matching
        options: {warmup: 375, steps: 1}  # The first fit has its default length, and the second sends no message.
        personal: {kind: cnn, options: {steps: 1200, rate: 0.01}}
      alpha.self_weight: 0.25
      gossip.every: null
      play.moves: 1
      play.samples: 6000
      play.measure: 0
    local-cnn:  # The same CNN learns from the private images alone.
      model: {kind: low-rank-mixture, release: public, options: {covariance: auto}, personal: {kind: cnn, options: {steps: 1200, rate: 0.003}}}
      alpha.self_weight: 1.0
      gossip.every: null
      play.moves: 1
      play.samples: 6000
      play.measure: 0
      images=100: {model.personal.options.rate: 0.01}
      images=500: {model.personal.options.rate: 0.01}
  scored:
    test: {}
    validation: {data.options.part: fit, data.test.part: validation}
