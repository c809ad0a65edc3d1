description: Which part of the exchange of synthetic data makes it less accurate than parameter averaging?
experiment:  # The digits of the built-in study `baselines`.
  name: ablation
  topology: {generator: ring, arguments: {n: 6}}
  alpha: {self_weight: 0.4}
  data: {source: digits, options: {binarize: 0.5}, split: {kind: label, options: {classes_per_player: 4}}, holdout: 0.0, test_share: 0.3}
  model:
    kind: hvae
    options: {label: true, publish_latents: false, latents: {z0: 8, z1: 16}, networks: {width: 64}, batch: 100, warmup: 200, steps: 20, rate: 0.002, decay: 1000.0}
  play: {runner: rounds, moves: 30, samples: 500, measure: 0, baseline: false}
variants:
  method:  # The message size and the number of components were chosen on validation rows, with other seeds.
    alone: {alpha.self_weight: 1.0, model.options.learns: classifier}
    game: {}
    more rows: {play.samples: 2000}
    ppca: {model.options.learns: classifier, model.options.generator: {kind: ppca}}
    real rows: {model.options.learns: classifier, model.options.generator: {kind: empirical}}
    averaging: {play.exchange: parameters}
    common start: {play.exchange: parameters, model.options.seed: 0}
vary:
  method: [alone, game, more rows, ppca, real rows, averaging, common start]
seeds: 3
paired: true
curves: false
