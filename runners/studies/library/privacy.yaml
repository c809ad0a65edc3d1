name: privacy
description: What does differential privacy cost?
experiment: private
variants:
  epsilon:
    none: {privacy.epsilon: .inf}
    '10': {privacy.epsilon: 10.0}
    '3': {privacy.epsilon: 3.0}
    '1': {privacy.epsilon: 1.0}
  graph:
    ring: {topology.generator: ring, topology.arguments: {n: 15}}
    small world: {topology.generator: small_world, topology.arguments: {n: 15, k: 4, p: 0.2}}
    complete: {topology.generator: complete, topology.arguments: {n: 15}}
set: {privacy.secret: false, play.moves: 30, play.measure: 0}
vary:
  epsilon: [none, '10', '3', '1']
  alpha.self_weight: [0.1, 0.3, 0.9]
  graph: [ring, small world, complete]
seeds: 3
measure: [privacy]
figures:
  cost: {kind: scatter, x: cost_predicted, y: [cost_measured], by: epsilon, labels: {epsilon: privacy budget ε}, title: cost of differential privacy}
  alpha: {x: alpha.self_weight, y: [cost_measured, cost_predicted], by: graph, where: {epsilon: '1'}, y_scale: log, title: cost of differential privacy at ε = 1}
