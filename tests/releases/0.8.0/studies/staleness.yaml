name: staleness
description: How do stale messages slow convergence, and does their age predict the effect?
experiment:
  name: staleness
  topology: {generator: regular, arguments: {n: 40, d: 4}, seed: 1}
  data: {source: digits, options: {binarize: 0.5}}
  model: {family: class-conditional-bernoulli, smoothing: 1.0, start: reference}
  network: {compute: {kind: exponential}}
  play: {runner: virtual, moves: 80, samples: 1000, every: 0.5, measure: 0}
variants:
  cause:
    none: {}
    delay 1: {network.latency.mean: 1.0}
    delay 2: {network.latency.mean: 2.0}
    delay 4: {network.latency.mean: 4.0}
    random delay 1: {network.latency: {kind: exponential, mean: 1.0}}
    random delay 2: {network.latency: {kind: exponential, mean: 2.0}}
    random delay 4: {network.latency: {kind: exponential, mean: 4.0}}
    heavy tail 1: {network.latency: {kind: pareto, mean: 1.0, shape: 1.5}}
    heavy tail 4: {network.latency: {kind: pareto, mean: 4.0, shape: 1.5}}
    loss 0.5: {network.loss: 0.5}
    loss 0.8: {network.loss: 0.8}
    two neighbours: {gossip.fan_out: 2}
    one neighbour: {gossip.fan_out: 1}
    every 2: {gossip.every: 2}
    every 4: {gossip.every: 4}
    stragglers: {network.compute: {kind: lognormal, mean: 1.0, sigma: 2.0}}
vary:
  cause: [none, delay 1, delay 2, delay 4, random delay 1, random delay 2, random delay 4, heavy tail 1, heavy tail 4, loss 0.5, loss 0.8, two neighbours, one neighbour, every 2, every 4, stragglers]
seeds: 3
measure: [letters, {reach: {error: 0.004}}]
figures:
  age: {kind: dots, x: staleness_since_sent, y: [time_to_target], by: cause, labels: {cause: cause of staleness}, x_scale: log, title: time to an error of 0.004}
  arrival: {kind: dots, x: staleness, y: [time_to_target], by: cause, labels: {cause: cause of staleness}, x_scale: log, title: time to an error of 0.004}
  floor: {kind: dots, x: staleness_since_sent, y: [equilibrium_error_rms], by: cause, labels: {cause: cause of staleness}, x_scale: log, title: final error}
