name: digits
topology: {generator: ring, arguments: {n: 5}}
data: {source: digits, options: {binarize: 0.5}, split: {kind: label, options: {classes_per_player: 2}}}
model: {family: class-conditional-bernoulli, smoothing: 1.0}
