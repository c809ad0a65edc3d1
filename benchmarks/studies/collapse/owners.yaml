name: owners
description: Which five of 100 players should get real data?
experiment:
  name: owners
  topology: {generator: small_world, arguments: {n: 100, k: 4, p: 0.2}, seed: 1}
  alpha: {anchored: false}
  data: {rows: 100, holdout: 0.0, spread: 0.1}
  model: {family: bernoulli, dimension: 100}
  play: {runner: fleet, moves: 200, samples: 2, every: 200}
variants:
  owners:
    nobody: {alpha.self_weight: 0.0}
    # games.theory.best_owners(W, 5), where W has uniform weights on this graph
    selected: {alpha.self_weight: {default: 0.0, "13": 0.3, "20": 0.3, "29": 0.3, "54": 0.3, "64": 0.3}}
    # Ties are broken by the lower number.
    most receivers: {alpha.self_weight: {default: 0.0, "3": 0.3, "4": 0.3, "13": 0.3, "20": 0.3, "29": 0.3}}
    # numpy.random.default_rng(0).choice(100, 5, replace=False)
    random: {alpha.self_weight: {default: 0.0, "26": 0.3, "30": 0.3, "50": 0.3, "61": 0.3, "81": 0.3}}
vary:
  owners: [nobody, selected, most receivers, random]
seeds: 5
paired: true
curves: false
measure: [collapse]
objective: max:variance_left
