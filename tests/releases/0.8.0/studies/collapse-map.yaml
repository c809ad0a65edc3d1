name: collapse-map
description: How much real data, and how many rows per message, prevent model collapse?
experiment:
  name: collapse-map
  topology: {generator: ring, arguments: {n: 9}}
  alpha: {anchored: false}
  data: {rows: 100, holdout: 0.0, spread: 0.1}
  model: {family: gaussian-diagonal, dimension: 40, smoothing: 1.0}
  play: {moves: 400, every: 400, measure: 0}
variants:
  network:
    two models: {topology.generator: complete, topology.arguments: {n: 2}}
    ring of 9: {}
    complete graph: {topology.generator: complete}
    "two models, 5 messages kept": {topology.generator: complete, topology.arguments: {n: 2}, gossip.memory: 5}
    "ring of 9, 5 messages kept": {gossip.memory: 5}
    "complete graph, 5 messages kept": {topology.generator: complete, gossip.memory: 5}
vary:
  network: [two models, ring of 9, complete graph, "two models, 5 messages kept", "ring of 9, 5 messages kept", "complete graph, 5 messages kept"]
  alpha.self_weight: [0.0003, 0.001, 0.003, 0.01, 0.03, 0.1, 0.3]
  play.samples: [2, 4, 8, 16, 32, 64, 128]
seeds: 1
curves: false
measure: [collapse]
figures:
  map: {kind: map, x: alpha.self_weight, y: [play.samples, variance_left, variance_left_predicted], by: network, x_scale: log, y_scale: log, title: variance retained after 400 rounds}
