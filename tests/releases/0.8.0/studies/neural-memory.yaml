name: neural-memory
description: How much do small neural networks degrade if receivers keep or discard old synthetic digits?
experiment: crowd
set:
  topology: {generator: ring, arguments: {n: 9}}
  alpha.anchored: false
  data.split: {kind: iid}
  play.moves: 60
  play.samples: 50
  play.measure: 500
  play.measurements: 13
variants:
  memory:
    replace: {gossip.memory: replace}
    accumulate: {gossip.memory: accumulate}
vary:
  memory: [replace, accumulate]
  alpha.self_weight: [0.0, 0.3]
seeds: 3
measure: [players]
objective: min:mean_distance_real
figures:
  diversity: {x: alpha.self_weight, y: [mean_diversity], by: memory, title: diversity of generated digits after 60 moves}
  distance: {x: alpha.self_weight, y: [mean_distance_real], by: memory, title: distance of generated digits from real ones}
