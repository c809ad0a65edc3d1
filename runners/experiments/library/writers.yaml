name: writers
description: Three small language models, trained on documentation, code and licences, learn from each other.
cares_about: all
topology: {generator: edges, arguments: {edges: [[code, documentation], [documentation, licences]]}}
alpha: {self_weight: 0.4}
data:
  source: python-texts
  options: {length: 120}
  split: {kind: label, options: {classes_per_player: 1}}
  judge: true
model: {kind: causal-lm, release: public, options: {model: tiny, batch: 48, warmup: 80, steps: 20, rate: 0.001, decay: 100.0}}
play: {runner: rounds, moves: 10, samples: 200, measure: 800, measurements: 2, workers: 2}
