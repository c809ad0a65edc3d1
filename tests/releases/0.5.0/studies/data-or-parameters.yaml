name: data-or-parameters
description: On the same network and in the same simulated time, when does exchanging data beat exchanging parameters?
experiment: data-or-parameters
vary:
  regime: [base, mild-skew, iid, ring, slow-links, churn, large-model]
  method: [short-game, game, d-psgd, gossip-learning, fedavg]
seeds: 3
paired: true
budget: {seconds: 20 s}
objective: max:accuracy_mean
tune:
  for: [method, regime]
  set: {scored: validation}
  seeds: [100]
  candidates:
    short-game: &rows
      - {play.samples: 300, model.personal.options.steps: 500}
      - {play.samples: 1000, model.personal.options.steps: 800}
      - {play.samples: 1500, model.personal.options.steps: 1500}
    game: *rows
    d-psgd:
      - {play.exchange.options: {steps: 1, rate: 1.0, horizon: 10}}
      - {play.exchange.options: {steps: 5, rate: 0.3, momentum: 0.0, horizon: 30}}
      - {play.exchange.options: {steps: 20, rate: 0.1, horizon: 10}}
    gossip-learning:
      - {play.exchange.options: {steps: 4, batch: 128, rate: 0.8, momentum: 0.0, horizon: 5}}
      - {play.exchange.options: {steps: 8, batch: 128, rate: 0.1, momentum: 0.5, horizon: 30}}
      - {play.exchange.options: {steps: 20, batch: 128, rate: 0.1, horizon: 20}}
    fedavg:
      - {play.exchange.options: {steps: 5, rate: 0.1}}
      - {play.exchange.options: {steps: 15, rate: 0.1, proximal: 0.1}}
      - {play.exchange.options: {steps: 30, rate: 0.1, horizon: 20}}
figures:
  regimes: {kind: dots, x: regime, y: [accuracy_within_budget], by: method, title: test accuracy after 20 simulated seconds}
  seconds: {kind: curves, x: simulated_time, y: [accuracy], by: method, where: {regime: base}, title: two classes per player}
  bytes: {kind: curves, x: bytes, y: [accuracy], by: method, where: {regime: base}, x_scale: log, title: two classes per player}
  seconds-mild: {kind: curves, x: simulated_time, y: [accuracy], by: method, where: {regime: mild-skew}, title: mild label skew}
  bytes-mild: {kind: curves, x: bytes, y: [accuracy], by: method, where: {regime: mild-skew}, x_scale: log, title: mild label skew}
