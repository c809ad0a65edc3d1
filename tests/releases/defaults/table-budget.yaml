name: table-budget
experiment:
  topology: {generator: ring, arguments: {n: 3}}
  data: {source: table, file: table.csv, label: y, test_share: 0.25, split: {kind: label, options: {assignment: [[0, 1], [1, 2], [2, 3]]}}}
  play: {moves: 3, measurements: 4, measure: 0}
seeds: 1
budget: {bytes: 100 kB}
