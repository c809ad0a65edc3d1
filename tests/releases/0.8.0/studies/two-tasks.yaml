name: two-tasks
description: Two models with different tasks do best on both if about half of their training data is real.
claim:
  says: "Models that are trained on each other's output learn what they have never seen, and become similar. A mixture of about half real and half synthetic data does best on both tasks."
  source: "Vu, Reeves & Wenger, What happens when generative AI models train recursively on each other's generated outputs?, 2026"
  expected:
    - {of: distance_all_data, where: {alpha.self_weight: 0.5}, less_than: {alpha.self_weight: 1.0}}
    - {of: distance_all_data, where: {alpha.self_weight: 0.5}, less_than: {alpha.self_weight: 0.02}}
    - {of: distance_predicted, where: {alpha.self_weight: 0.5}, less_than: {alpha.self_weight: 1.0}}
    - {of: distance_own_data, where: {alpha.self_weight: 0.5}, more_than: {alpha.self_weight: 1.0}}
experiment:
  name: two-tasks
  topology: {generator: complete, arguments: {n: 2}}
  data: {rows: 200, holdout: 0.0, spread: 10.0}
  model: {family: gaussian, dimension: 500}
  play: {moves: 200, samples: 10, every: 1, measure: 0}
vary:
  alpha.self_weight: [0.02, 0.05, 0.1, 0.2, 0.35, 0.5, 0.7, 0.85, 1.0]
seeds: 5
measure: [tasks, likeness]
figures:
  tasks: {x: alpha.self_weight, y: [distance_all_data, distance_own_data], title: distance to both data sets and to own data}
