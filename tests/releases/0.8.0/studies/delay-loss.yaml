name: delay-loss
description: How do message latency and loss affect convergence?
experiment:
  name: delay-loss
  topology: {generator: regular, arguments: {n: 100, d: 4}, seed: 1}
  data: {source: digits, options: {binarize: 0.5}}
  model: {family: class-conditional-bernoulli, smoothing: 1.0, start: reference}
  network: {compute: {kind: exponential}}
  play: {runner: fleet, mode: asynchronous, precision: float64, moves: 150, samples: 100000, measure: 0}
vary:
  network.latency.mean: [0.0, 0.5, 1.0, 2.0, 3.0]
  network.loss: [0.0, 0.25, 0.5, 0.75]
seeds: 3
measure: [{reach: {error: 0.0005}}]
figures:
  speed: {x: network.latency.mean, y: [measured_rate, predicted_rate], by: network.loss, labels: {network.latency.mean: latency (mean compute times)}, title: convergence with latency and message loss}
  rates: {kind: scatter, x_scale: log, y_scale: log, x: predicted_rate, y: [measured_rate], by: network.loss, title: convergence rate}
  floors: {x: network.latency.mean, y: [equilibrium_error_rms], by: network.loss, labels: {network.latency.mean: latency (mean compute times)}, title: noise floor}
