name: private
description: Fifteen players share data with differential privacy.
topology: {generator: small_world, arguments: {n: 15, k: 4, p: 0.2}, seed: 1}
data: {rows: 400}
model: {family: bernoulli, dimension: 16, smoothing: 1.0}
privacy: {epsilon: 1.0, delta: 1.0e-5}
play: {moves: 100, samples: 200}
variants:
  budget:
    none: {privacy.epsilon: .inf}
    tight: {privacy.epsilon: 0.2}
    loose: {privacy.epsilon: 10.0}
    one: {privacy.epsilon: .inf, privacy.players: {'0': {epsilon: 1.0}}}
