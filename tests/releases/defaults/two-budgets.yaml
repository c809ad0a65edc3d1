name: two-budgets
experiment:
  data: {source: npz, file: arrays.npz, label: y, test_share: 0.25, split: {kind: label, options: {classes_per_player: 1}}}
  topology: {generator: ring, arguments: {n: 6}}
  play: {measurements: 41, measure: 0}
vary: {topology.generator: [ring, complete]}
seeds: 1
budget: {large: {bytes: 5 MB}, small: {bytes: 1 MB}}
