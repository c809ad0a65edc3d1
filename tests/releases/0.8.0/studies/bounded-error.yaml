name: bounded-error
description: A model that keeps all earlier data has a bounded error, however long it trains on its own output.
claim:
  says: "If all real and synthetic rows so far have equal weight, the error of generation t is 1 + 1/4 + … + 1/t² times that of the first, and so at most π²/6 = 1.645 times. If each generation replaces the previous one, the factor is t."
  source: "Gerstgrasser et al., Is model collapse inevitable?, 2024, and Dey & Donoho, Universality of the π²/6 pathway in avoiding model collapse, 2024"
  expected:  # These errors are measured from the first generation, and so exclude its own error.
    - {of: noise_in_messages, where: {memory: forgets nothing, play.moves: 4}, near: 0.464}
    - {of: noise_in_messages, where: {memory: forgets nothing, play.moves: 100}, near: 0.635}
    - {of: noise_in_messages, where: {memory: replaces, play.moves: 4}, near: 4.0}
    - {of: noise_in_messages, where: {memory: replaces, play.moves: 100}, near: 100.0}
experiment:
  name: bounded-error
  topology: {generator: complete, arguments: {n: 1}}
  alpha: {anchored: false}
  data: {rows: 20, holdout: 0.0}
  model: {family: gaussian, dimension: 5000}
  play: {moves: 100, samples: 20, every: 100, measure: 0}
variants:
  memory:
    forgets nothing: {gossip.echo: 0.5, gossip.memory: accumulate, gossip.weights: rows}
    replaces: {gossip.echo: 1.0}
vary:
  memory: [forgets nothing, replaces]
  play.moves: [4, 20, 100]
seeds: 5
measure: [noise]
figures:
  error: {x: play.moves, y: [noise_in_messages, noise_in_messages_predicted], by: memory, x_scale: log, y_scale: log, title: error relative to the first generation}
