name: neural-zoo
description: Do neural networks follow the theory? Ten graphs of 100 neural players.
experiment: crowd
set:
  data.split.options.assignment: random
variants:
  graph:
    ring: {topology.generator: ring, topology.arguments: {n: 100}}
    directed cycle: {topology.generator: directed_cycle, topology.arguments: {n: 100}}
    grid: {topology.generator: grid, topology.arguments: {m: 10, n: 10}}
    torus: {topology.generator: torus, topology.arguments: {m: 10, n: 10}}
    regular: {topology.generator: regular, topology.arguments: {n: 100, d: 4}}
    small world: {topology.generator: small_world, topology.arguments: {n: 100, k: 4, p: 0.2}}
    scale-free: {topology.generator: scale_free, topology.arguments: {n: 100, m: 2}}
    two communities: {topology.generator: planted_partition_graph, topology.arguments: {l: 2, k: 50, p_in: 0.15, p_out: 0.005}}
    star: {topology.generator: star, topology.arguments: {n: 100}}
    complete: {topology.generator: complete, topology.arguments: {n: 100}}
vary:
  graph: [ring, directed cycle, grid, torus, regular, small world, scale-free, two communities, star, complete]
seeds: 3
measure: [graph, players]
figures:
  mixtures: {kind: dots, x: graph, y: [mean_total_variation], title: distance from the predicted class shares}
