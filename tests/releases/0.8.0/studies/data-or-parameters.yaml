# For all methods, the simulated time leaves out the training before the first message. In rounds, it includes one last
# transfer that is not used. If rows or generators are sent, only the scored players train a classifier, so a round is
# shorter while both of them are offline.
name: data-or-parameters
description: On the same network, with the same time and bytes, when does exchanging data beat exchanging parameters?
experiment: data-or-parameters
vary:
  dataset: [fashion, mnist]
  regime: [base, mild-skew, iid, ring, slow-links, churn, large-model]
  method: [short-game, game, relay, flooding, d-psgd, gossip-learning, relay-sgd, fedavg, lda, pooled]
exclude:
  - {dataset: mnist, regime: &others [mild-skew, iid, ring, slow-links, churn, large-model]}
  - {method: [lda, pooled], regime: *others}  # They depend neither on the split nor on the graph.
seeds: 3
paired: true
budget: {seconds: 20 s, bytes: 60 MB}
objective: max:accuracy_mean
tune:  # Nothing is tuned on MNIST.
  for: [method, regime]
  reuse: {regime: {churn: base, iid: mild-skew, large-model: slow-links}}
  set: {scored: validation}
  seeds: [100]
  candidates:
    short-game: &rows
      - {model.options.rows_per_cluster: 150}
      - {model.options.rows_per_cluster: 60, alpha.self_weight: 0.5, model.personal.options.rate: 0.012}
      - {model.options.rows_per_cluster: 40, alpha.self_weight: 0.35}
    game: *rows
    relay: *rows
    flooding:  # Finer generators may not fit into its memory.
      - {model.options.rows_per_cluster: 150}
      - {model.options.rows_per_cluster: 300, model.options.covariance: separate}
      - {model.options.rows_per_cluster: 75, model.options.covariance: separate}
    d-psgd:
      - {play.exchange.options: {bits: 8, steps: 1, batch: 256, rate: 1.0, horizon: 10}}
      - {play.exchange.options: {bits: 8, steps: 6, rate: 0.1, horizon: 30}}
      - {play.exchange.options: {bits: 8, steps: 20, rate: 0.05, horizon: 10}}
    gossip-learning:
      - {play.exchange.options: {bits: 8, steps: 2, batch: 256, rate: 0.8, momentum: 0.0, horizon: 5}}
      - {play.exchange.options: {bits: 8, steps: 4, batch: 256, rate: 0.3, momentum: 0.5, horizon: 30}}
      - {play.exchange.options: {bits: 8, steps: 12, batch: 128, rate: 0.05, horizon: 10}}
    relay-sgd:
      - {play.exchange.options: {bits: 8, steps: 1, batch: 256, rate: 0.4, horizon: 30, outer_momentum: 0.9}}
      - {play.exchange.options: {bits: 8, steps: 3, batch: 128, rate: 0.1, horizon: 50, outer_momentum: 0.8}}
      - {play.exchange.options: {bits: 8, steps: 10, rate: 0.05, horizon: 20, outer_momentum: 0.5}}
    fedavg:
      - {play.exchange.options: {bits: 8, steps: 2, batch: 128, rate: 0.3, horizon: 100}}
      - {play.exchange.options: {bits: 8, steps: 5, batch: 128, rate: 0.2, horizon: 30}}
      - {play.exchange.options: {bits: 8, steps: 10, rate: 0.1, horizon: 20}}
    lda:
      - {model.options.smoothing: 0.003}
      - {model.options.smoothing: 0.1}
      - {model.options.smoothing: 3.0}
    pooled:
      - {model.personal.options.rate: 0.003}
      - {model.personal.options.rate: 0.006}
      - {model.personal.options.rate: 0.012}
figures:
  regimes: {kind: dots, x: regime, y: [accuracy_within_budget], by: method, where: {dataset: fashion}, title: test accuracy within 20 simulated seconds and 60 MB}
  seconds: {kind: curves, x: simulated_time, y: [accuracy], by: method, where: &base {dataset: fashion, regime: base}, title: two classes per player}
  bytes: {kind: curves, x: bytes, y: [accuracy], by: method, where: *base, x_scale: log, title: two classes per player}
  seconds-mild: {kind: curves, x: simulated_time, y: [accuracy], by: method, where: &mild {dataset: fashion, regime: mild-skew}, title: mild label skew}
  bytes-mild: {kind: curves, x: bytes, y: [accuracy], by: method, where: *mild, x_scale: log, title: mild label skew}
