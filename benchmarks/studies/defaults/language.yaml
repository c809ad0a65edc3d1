name: defaults-language
description: Three pretrained language models with the derived learning rate, scored on everybody's test texts.
experiment:
  name: defaults-language
  topology: {generator: complete, arguments: {n: 3}}
  alpha: {self_weight: 0.5}
  data:
    source: python-texts
    options: {length: 64}
    split: {kind: label, options: {classes_per_player: 1}}
    holdout: 0.0
    test_share: 0.01
  model:
    kind: causal-lm
    release: public
    options: {model: EleutherAI/pythia-14m, batch: 8, warmup: 20, steps: 10, sampler: cumulative}
  play: {runner: rounds, moves: 2, samples: 32, measure: 0}
variants:
  method:
    game: {}
    alone: {alpha.self_weight: 1.0}
    pooled:  # One model takes as many steps as each player, on all texts.
      topology.arguments.n: 1
      alpha.self_weight: 1.0
      data.split: {kind: iid}
vary: {method: [pooled, game, alone]}
seeds: 3
paired: true
curves: false
measure: [reading]
