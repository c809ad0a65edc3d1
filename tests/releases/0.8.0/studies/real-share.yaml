name: real-share
description: A share of real data in every training step prevents model collapse.
claim:
  says: "If the share of real data in each training step is large enough, models that are repeatedly retrained on their own data stay close to the real data."
  source: "Bertrand et al., On the stability of iterative retraining of generative models on their own data, 2024"
  expected:
    - {of: variance_left, where: {alpha.self_weight: 0.0}, below: 0.5}
    - {of: variance_left, where: {alpha.self_weight: 0.1}, above: 0.9}
    - {of: variance_left, where: {alpha.self_weight: 0.5}, above: 0.9}
    - {of: noise_measured, where: {alpha.self_weight: 0.5}, less_than: {alpha.self_weight: 0.1}}
experiment:
  name: real-share
  topology: {generator: ring, arguments: {n: 9}}
  alpha: {anchored: false}
  data: {rows: 100, holdout: 0.0, spread: 0.1}
  model: {family: gaussian-diagonal, dimension: 50, smoothing: 1.0}
  play: {moves: 200, samples: 20, every: 1, measure: 0}
vary:
  alpha.self_weight: [0.0, 0.1, 0.5]
seeds: 5
measure: [collapse]
figures:
  variance: {x: alpha.self_weight, y: [variance_measured, variance_predicted], title: variance of the models after 200 rounds}
