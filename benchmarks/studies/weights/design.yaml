description: Do optimised graphs beat the best common self-weight of census.yaml, on the same rows?
experiment: census
set: {alpha.self_weight: 0.7, play.samples: 200, play.measure: 0}
seeds: [0, 1, 2, 3, 4]
curves: false
measure: ["benchmarks.studies.weights.design:optimised"]
