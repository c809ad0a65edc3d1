name: writers-ecosystem
description: Are many n-gram language models better than one when all train on each other's texts?
# This is not the authors' protocol; neural-ecosystem.yaml lists the differences.
claim:
  says: "A corpus is divided among language models, which then train on the texts that all of them generate. At first a single model is best, and the best number of models rises with each generation."
  source: "Hodel & West, 2025, arXiv:2512.15011"
  expected:
    - {of: bits_at_first, where: {models: one, learner: eager}, less_than: {models: two}}
    - {of: bits_at_first, where: {models: two, learner: eager}, less_than: {models: eight}}
    - {of: bits_per_byte, where: {models: four, learner: eager}, less_than: {models: two}}
    - {of: bits_per_byte, where: {models: two, learner: eager}, less_than: {models: one}}
experiment:
  name: writers-ecosystem
  topology: {generator: complete, arguments: {n: 1}}
  alpha: {self_weight: 0.0, anchored: false}
  gossip: {fresh: true}
  data:
    source: python-texts
    options: {kinds: [documentation, docstrings], part: all, length: 64, rows: 100000}
    test_share: 0.05
    holdout: 0.05
  model: {kind: ngram, release: public}  # Withholding copies would change how the models collapse.
  play: {moves: 10, every: 1, measure: 0, measurements: 11}
variants:
  models:  # Each generation has 2,000 texts in total, and each text trains one model.
    one: {gossip.echo: 1.0, play.samples: 2000}
    two: {topology.arguments: {n: 2}, gossip.echo: 0.5, play.samples: 500}
    four: {topology.arguments: {n: 4}, gossip.echo: 0.25, play.samples: 125}
    eight: {topology.arguments: {n: 8}, gossip.echo: 0.125, play.samples: 31}
    eight, each alone: {topology.arguments: {n: 8}, gossip.echo: 1.0, play.samples: 250}
    eight on a ring: {topology.generator: ring, topology.arguments: {n: 8}, gossip.echo: 0.3333, play.samples: 83}
    eight with memory: {topology.arguments: {n: 8}, gossip.echo: 0.125, play.samples: 31, gossip.memory: accumulate}
    eight, 10 % real texts: {topology.arguments: {n: 8}, gossip.echo: 0.1125, play.samples: 31, alpha.self_weight: 0.1127}
    one, 10 % real texts: {gossip.echo: 0.9, play.samples: 2000}
  learner:
    eager: {model.options: {order: 9, smoothing: 1.0}}
    smooth: {model.options: {order: 4, smoothing: 2.0}}
    less smooth: {model.options: {order: 4, smoothing: 1.0}}
    short: {model.options: {order: 3, smoothing: 1.0}}
vary:
  models: [one, two, four, eight]
  learner: [eager, smooth, less smooth, short]
seeds: 3
measure: [reading]
figures:
  eager: {kind: curves, y: [bits_per_byte], by: models, labels: {models: number of models}, where: {learner: eager}, title: eager learners}
  smooth: {kind: curves, y: [bits_per_byte], by: models, labels: {models: number of models}, where: {learner: smooth}, title: smooth learners}
  best: {kind: curves, y: [bits_per_byte], by: models, labels: {models: number of models}, best: {learner: held_out}, title: each number of models with its best learner}
  together: {kind: curves, y: [bits_together], by: models, labels: {models: number of models}, best: {learner: held_out}, title: "ensembles of the best learners"}
