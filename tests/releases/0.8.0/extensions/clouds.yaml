# clouds.py has the command.
topology: {generator: ring, arguments: {n: 4}}
data: {source: "clouds:clouds", options: {apart: 3.0}, split: {kind: label, options: {classes_per_player: 1}}}
model: {kind: "blob:Blob", options: {width: 0.5, variables: [x]}}
play: {moves: 30}
