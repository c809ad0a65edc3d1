name: two-bases
description: A language model biased towards one number sends texts to models with the same and a different base.
topology: {generator: edges, arguments: {edges: [[same, speaker], [speaker, other]]}}
player_order: listed
alpha: {self_weight: 0.4}
data:
  source: python-texts
  options: {length: 120}
  split: {kind: label, options: {assignment: [[0], [1], [2]]}}
  judge: true
model:
  kind: causal-lm
  release: public
  options: {model: tiny, batch: 48, steps: 20, rate: 0.001, decay: 100.0}
  players:
    speaker: {options: {model: tiny-0-sevens}}
    other: {options: {model: tiny-1}}
play: {runner: rounds, moves: 8, samples: 200, measure: 600, measurements: 2, workers: 2}
