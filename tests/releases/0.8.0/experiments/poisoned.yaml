name: poisoned
description: Three of fifteen players are Byzantine and send poisoned data.
topology: {generator: small_world, arguments: {n: 15, k: 4, p: 0.2}, seed: 1}
model: {family: gaussian, dimension: 4}
conduct: {share: 0.2, seed: 1, behaviour: {kind: poisoner, how: shift, by: 3.0}}
play: {moves: 100, samples: 200}
variants:
  defence:
    screen: {defence.screen: {limit: 0.2}}
    trust: {defence.trust: {}}
    clip: {defence.clip: 0.1}
    learned: {alpha.rule: learned}
    all: {defence.screen: {limit: 0.2}, defence.trust: {}, defence.clip: 0.1}
