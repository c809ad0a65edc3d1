name: defences
description: The error of 16 honest players among four poisoners, by graph and defence.
experiment: poisoned
set: {play.moves: 40, play.measure: 0, play.baseline: false}
variants:
  graph:
    ring: {topology: {generator: ring, arguments: {n: 20}}}
    small world: {topology.arguments.n: 20}
    complete: {topology: {generator: complete, arguments: {n: 20}}}
  method:
    none: {}
    screen: {defence.screen: {limit: 0.2}}
    trust: {defence.trust: {}}
    clip: {defence.clip: 0.1}
vary:
  graph: [ring, small world, complete]
  method: [none, screen, trust, clip]
seeds: [0, 1, 2]
curves: false
measure: ["benchmarks.studies.byzantine.metrics:rejections"]
