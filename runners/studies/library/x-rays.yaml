name: x-rays
description: What do six simulated hospitals gain on chest X-rays, with and without a privacy budget, and what leaks?
experiment: x-rays
variants:
  epsilon:
    none: {}
    '4': {privacy.epsilon: 4.0}
    '1': {privacy.epsilon: 1.0}
set: {privacy.secret: false, play.baseline: auto}  # Training alone is a method of its own here, and is tuned like the others.
vary:
  method: [alone, game, fedavg, lda, pooled]
  epsilon: [none, '4', '1']
exclude: [{method: [alone, fedavg, lda, pooled], epsilon: ['4', '1']}]
seeds: [0, 1, 2]
curves: false
measure: {players: {single: true}, membership: {where: {method: game}}}
objective: max:auc_mean
tune:
  for: [method, epsilon]
  set: {scored: validation}
  seeds: [100]
  candidates:
    alone: &training
      - {model.personal.options.rate: 0.0005, model.personal.options.steps: 80}
      - {model.personal.options.rate: 0.002, model.personal.options.steps: 80}
      - {model.personal.options.rate: 0.008, model.personal.options.steps: 80}
      - {model.personal.options.rate: 0.0005, model.personal.options.steps: 300}
      - {model.personal.options.rate: 0.002, model.personal.options.steps: 300}
      - {model.personal.options.rate: 0.008, model.personal.options.steps: 300}
    game: *training
    pooled: *training
    fedavg:  # A round has ten steps.
      - {play.exchange.options.rate: 0.01, play.moves: 8}
      - {play.exchange.options.rate: 0.03, play.moves: 8}
      - {play.exchange.options.rate: 0.1, play.moves: 8}
      - {play.exchange.options.rate: 0.01, play.moves: 30}
      - {play.exchange.options.rate: 0.03, play.moves: 30}
      - {play.exchange.options.rate: 0.1, play.moves: 30}
    lda:
      - {model.options.smoothing: 0.03}
      - {model.options.smoothing: 0.1}
      - {model.options.smoothing: 0.3}
      - {model.options.smoothing: 1.0}
      - {model.options.smoothing: 3.0}
      - {model.options.smoothing: 10.0}
figures:
  auc: {kind: dots, x: method, y: [auc_mean], by: epsilon, labels: {epsilon: privacy budget ε}, title: mean test AUC of the hospitals}
  worst: {kind: dots, x: method, y: [auc_min], by: epsilon, labels: {epsilon: privacy budget ε}, title: test AUC of the worst hospital}
  leak: {kind: dots, x: epsilon, y: [membership_auc], where: {method: game}, labels: {epsilon: privacy budget ε}, title: membership inference on the game's messages}
