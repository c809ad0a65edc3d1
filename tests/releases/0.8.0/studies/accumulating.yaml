name: accumulating
description: Models that accumulate synthetic data, instead of replacing it, do not collapse.
claim:
  says: "Models do not collapse if synthetic data is added to the earlier data, but they do if it replaces that data."
  source: "Gerstgrasser et al., Is model collapse inevitable? Breaking the curse of recursion, 2024"
  expected:
    - {of: variance_left, where: {workflow: replace}, below: 0.5}
    - {of: variance_left, where: {workflow: accumulate}, above: 0.9}
    - {of: noise_measured, where: {workflow: accumulate}, less_than: {workflow: replace}}
experiment:
  name: accumulating
  topology: {generator: complete, arguments: {n: 1}}
  alpha: {anchored: false}
  data: {rows: 20, holdout: 0.0}
  model: {family: gaussian-diagonal, dimension: 500, smoothing: 1.0}
  play: {moves: 200, samples: 20, every: 1, measure: 0}
variants:
  workflow:  # One model, as in the paper. Real and synthetic rows have equal weight.
    replace: {gossip.echo: 1.0}
    accumulate: {gossip.echo: 0.5, gossip.memory: accumulate, gossip.weights: rows}
vary:
  workflow: [replace, accumulate]
seeds: 5
measure: [collapse]
figures:
  variance: {x: workflow, y: [variance_measured, variance_predicted], title: variance of the model after 200 generations}
