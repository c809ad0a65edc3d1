name: curation
description: If every player filters synthetic rows by its users' preferences, does each model move closer to them?
claim:
  says: "A single model that keeps the synthetic rows that its users prefer moves closer to their preferences; among other models the effect can reverse. Here a model moves closer if and only if players with the same preference have more than half of the influence on it. One of five players prefers the opposite of the others, and its own influence is one half at a self-weight of 0.43."
  source: "Wei, Zhang & Zhang, 2026 (arXiv 2605.29267), and Ferbach et al., Self-consuming generative models with curated data, 2024, for one model"
  expected:
    - {of: nearer_least, where: {alpha.self_weight: 0.2}, below: 0.0}
    - {of: nearer_least, where: {alpha.self_weight: 0.3}, below: 0.0}
    - {of: nearer_least, where: {alpha.self_weight: 0.6}, above: 0.0}
    - {of: nearer_least, where: {alpha.self_weight: 0.8}, above: 0.0}
experiment:
  name: curation
  topology: {generator: complete, arguments: {n: 5}}
  data: {rows: 400, holdout: 0.0, spread: 0.01}
  model: {family: gaussian, dimension: 1}
  verifier: {kind: near, options: {point: -20.0}, players: {"0": {kind: near, options: {point: 20.0}}}}
  play: {moves: 60, samples: 2000, every: 5, measure: 0}
vary:
  alpha.self_weight: [0.2, 0.3, 0.43, 0.6, 0.8]
seeds: 5
measure: [curation]
figures:
  nearer: {x: alpha.self_weight, y: [nearer_least, nearer_least_predicted], title: gain of a curating player}
