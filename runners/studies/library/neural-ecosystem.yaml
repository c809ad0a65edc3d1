name: neural-ecosystem
description: Are many neural language models better than one when all train on each other's texts?
# The authors' protocol was read in a fork of their code (davidthfarr/diversity-model-collapse-rotation). They train
# models such as GPT-2 on WikiText-2, and real text steers every generation. Ours have 400,000 parameters, and each
# takes fewer steps when there are more of them, so the study cannot decide the question.
claim:
  says: "A corpus is divided among language models, which then train on the texts that all of them generate. At first a single model is best, and the best number of models rises with each generation. This study is not the authors' protocol. Their larger models keep their weights, and continue real prompts with five beams. Ours return to their base weights in each generation, and sample without prompts."
  source: "Hodel & West, 2025, arXiv:2512.15011"
  expected:
    - {of: bits_at_first, where: {models: one, learner: eager}, less_than: {models: eight}}
    - {of: bits_per_byte, where: {models: eight, learner: eager}, less_than: {models: one}}
experiment:
  name: neural-ecosystem
  topology: {generator: complete, arguments: {n: 1}}
  alpha: {self_weight: 0.0, anchored: false}
  gossip: {fresh: true}
  data:
    source: python-texts
    options: {kinds: [documentation, docstrings], length: 64, rows: 2000}
    test_share: 0.05
    holdout: 0.02
  model: {kind: causal-lm, release: public, options: {model: tiny, batch: 32, rate: 0.001, anew: true, sampler: cumulative}}
  play: {moves: 10, every: 1, measure: 0, measurements: 11}
variants:
  base:  # Set model.options.model for any other base model.
    tiny: {}
    pythia-14m: {model.options.model: EleutherAI/pythia-14m, model.options.rate: 0.0001}
  size:
    full: {}
    small: {data.options.rows: 320, data.test_share: 0.15, data.holdout: 0.1, model.options.batch: 16, play.measurements: 6}
  models:  # Each generation has 768 texts in total (128 with size=small), and each text trains one model.
    one: {gossip.echo: 1.0, play.samples: 768, size=small: {play.samples: 128}}
    two: {topology.arguments: {n: 2}, gossip.echo: 0.5, play.samples: 192, size=small: {play.samples: 32}}
    four: {topology.arguments: {n: 4}, gossip.echo: 0.25, play.samples: 48, size=small: {play.samples: 8}}
    eight: {topology.arguments: {n: 8}, gossip.echo: 0.125, play.samples: 12, size=small: {play.samples: 2}}
  learner:
    eager: {model.options.epochs: 3}
    smooth: {model.options.epochs: 1}
vary:
  models: [one, two, four, eight]
  learner: [eager, smooth]
seeds: 3
measure: [reading]
figures:
  eager: {kind: curves, y: [bits_per_byte], by: models, labels: {models: number of models}, where: {learner: eager}, title: "eager learners: each text three times"}
  smooth: {kind: curves, y: [bits_per_byte], by: models, labels: {models: number of models}, where: {learner: smooth}, title: "smooth learners: each text once"}
  best: {kind: curves, y: [bits_per_byte], by: models, labels: {models: number of models}, best: {learner: held_out}, title: each number of models with its best learner}
  together: {kind: curves, y: [bits_together], by: models, labels: {models: number of models}, best: {learner: held_out}, title: "ensembles of the best learners"}
