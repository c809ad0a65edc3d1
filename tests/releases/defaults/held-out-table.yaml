name: held-out-table
topology: {generator: ring, arguments: {n: 3}}
data: {source: table, file: table.csv, label: y, split: {kind: label, options: {assignment: [[0, 1], [1, 2], [2, 3]]}}}
play: {moves: 4}
