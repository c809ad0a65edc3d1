name: defended-table
topology: {generator: ring, arguments: {n: 3}}
data: {source: table, file: table.csv, label: y, test_share: 0.25, split: {kind: label, options: {assignment: [[0, 1], [1, 2], [2, 3]]}}}
defence: {trust: {}}
