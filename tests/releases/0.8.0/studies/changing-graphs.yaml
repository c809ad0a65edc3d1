name: changing-graphs
description: Are time-varying graphs as good as static graphs of the same degree?
experiment:
  name: changing-graphs
  topology: {generator: ring, arguments: {n: 16}, seed: 1}
  data: {spread: 16.0}
  model: {family: gaussian, dimension: 32, start: reference}
  play: {runner: virtual, moves: 120, samples: 200, measure: 0}
variants:
  graph:
    directed ring: {topology.generator: directed_cycle}
    one-peer exponential: {changes.kind: one-peer-exponential}
    random matchings: {changes.kind: random-matching}
    static 4-regular: {topology.generator: regular, topology.arguments: {n: 16, d: 4}}
    static exponential: {topology.generator: exponential}
    random 4-regular: {changes.kind: random-regular, changes.degree: 4}
    random 4-out: {changes.kind: random-out, changes.degree: 4}
vary:
  graph: [directed ring, one-peer exponential, random matchings, static 4-regular, static exponential, random 4-regular, random 4-out]
seeds: 3
figures:
  floors: {kind: scatter, x: predicted_noise_floor_rms, y: [equilibrium_error_rms], by: graph, title: distance to the long-run mean}
  convergence: {kind: curves, y: [error_rms], by: graph, y_scale: log, title: distance to the long-run mean}
