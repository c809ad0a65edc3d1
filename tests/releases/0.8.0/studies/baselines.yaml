name: baselines
description: How does exchanging synthetic data compare with parameter averaging, FedAvg, pooling and training alone?
experiment:
  name: baselines
  topology: {generator: ring, arguments: {n: 6}}
  alpha: {self_weight: 0.4}
  data: {source: digits, options: {binarize: 0.5}, split: {kind: label, options: {classes_per_player: 4}}, holdout: 0.0, test_share: 0.3}
  model:
    kind: hvae
    options: {label: true, publish_latents: false, latents: {z0: 8, z1: 16}, networks: {width: 64}, batch: 100, warmup: 200, steps: 20, rate: 0.002, decay: 1000.0}
  play: {runner: rounds, moves: 30, samples: 500, measure: 500}
variants:
  rows:
    digits: {}
    clothes:  # 20 labelled images per class and player
      data: {source: fashion-mnist, options: {part: train}, test: {part: test}, split: {kind: few, options: {rows_per_class: 20}}, holdout: 0.0}
      model.options.corruption: 0.01
    patients:  # 25 patients per hospital
      data: {source: breast-cancer, split: {kind: iid, options: {rows: 25}}, holdout: 0.0, test_share: 0.4}
      model: {kind: conditional-gaussian, options: {smoothing: 2.0, variables: [diagnosis, texture, area, concavity, symmetry]}}
  method:
    game: {}
    game with PPCA generator:  # The model only classifies, and a probabilistic PCA generates the messages.
      rows=digits: {model.options.learns: classifier, model.options.generator: {kind: ppca}}
      rows=clothes: {model.options.learns: classifier, model.options.generator: {kind: ppca}}
      rows=patients: {model.options.generator: {kind: ppca, options: {variables: [diagnosis, texture, area, concavity, symmetry]}}}
    one exchange: {gossip.every: null}
    alone: {alpha.self_weight: 1.0}
    neighbours average parameters: {play.exchange: parameters}
    a server averages parameters: {play.exchange: fedavg}
    all data pooled: {alpha.self_weight: 1.0, data.pool: true}
vary:
  rows: [digits, clothes, patients]
  method: [game, game with PPCA generator, one exchange, alone, neighbours average parameters, a server averages parameters, all data pooled]
seeds: 3
measure: [players]
figures:
  accuracy: {kind: dots, x: method, y: [accuracy_mean], by: rows, title: accuracy on test rows}
