name: held-out-table
topology: {generator: ring, arguments: {n: 3}}
data: {source: table, file: table.csv, label: y, split: {kind: label, options: {classes_per_player: 2}}}
play: {moves: 4}
