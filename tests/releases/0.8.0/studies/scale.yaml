name: scale
description: How do throughput and error scale from 100 to 100,000 players?
experiment:
  name: scale
  topology: {generator: array_k_out, arguments: {n: 1000, k: 8}, seed: 1}
  data: {spread: 4.0}
  model: {family: gaussian, dimension: 16, start: common}
  play: {runner: fleet, mode: synchronous, moves: 60, samples: 1000}
variants:
  players:
    "100": {topology.arguments: {n: 100, k: 8}}
    "1000": {topology.arguments: {n: 1000, k: 8}}
    "10000": {topology.arguments: {n: 10000, k: 8}}
    "100000": {topology.arguments: {n: 100000, k: 8}}
vary:
  players: [100, 1000, 10000, 100000]
seeds: 3
measure: [speed]
curves: true
figures:
  speed: {x: players, y: [moves_per_second], x_scale: log, y_scale: log, title: throughput}
  floors: {kind: scatter, x: predicted_noise_floor_rms, y: [equilibrium_error_rms], by: players, title: noise floor}
  convergence: {kind: curves, y: [error_rms], by: players, y_scale: log, title: convergence}
