description: Does a replay predict the error of asynchronous play on Ray, also if the clocks are faster than the machine?
experiment: ring
set:
  model.dimension: 256
  play: {runner: ray, moves: 100, samples: 100, measure: 0, baseline: false}
  cluster.players_per_actor: 5
vary:
  play.rate: [10, 1000]
seeds: 3
curves: false
measure: ["benchmarks.studies.theory.metrics:replay_ratio"]
