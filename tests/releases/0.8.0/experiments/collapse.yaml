name: collapse
description: Without real data, the models lose their diversity (model collapse).
topology: {generator: ring, arguments: {n: 9}}
alpha: {self_weight: 0.0, anchored: false}
data: {rows: 400}
model: {family: bernoulli, dimension: 16, smoothing: 1.0}
play: {moves: 300, samples: 20}
