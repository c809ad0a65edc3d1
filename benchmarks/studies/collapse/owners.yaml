name: owners
description: Which three of 30 players should get real data?
experiment:
  name: owners
  topology: {generator: small_world, arguments: {n: 30, k: 4, p: 0.2}, seed: 1}
  alpha: {anchored: false}
  data: {rows: 100, holdout: 0.0, spread: 0.1}
  model: {family: bernoulli, dimension: 100}
  play: {runner: rounds, moves: 60, samples: 2, every: 60, measure: 0}
variants:
  owners:
    nobody: {alpha.self_weight: 0.0}
    # games.theory.best_owners(W, 3), where W has uniform weights on this graph
    selected: {alpha.self_weight: {default: 0.0, "7": 0.3, "15": 0.3, "28": 0.3}}
    # Ties are broken by the lower number.
    most receivers: {alpha.self_weight: {default: 0.0, "0": 0.3, "7": 0.3, "28": 0.3}}
    # numpy.random.default_rng(0).choice(30, 3, replace=False)
    random: {alpha.self_weight: {default: 0.0, "15": 0.3, "18": 0.3, "23": 0.3}}
vary:
  owners: [nobody, selected, most receivers, random]
seeds: 3
paired: true
curves: false
measure: [collapse]
objective: max:variance_left
