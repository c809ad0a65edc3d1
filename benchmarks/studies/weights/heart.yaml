description: Do learned weights beat the best common self-weight in four hospitals?
experiment: heart-disease
set: {play.measurements: 2, play.measure: 0}
variants:
  weights:
    default: {}
    self 0.5: {alpha.self_weight: 0.5}
    self 0.7: {alpha.self_weight: 0.7}
    self 0.9: {alpha.self_weight: 0.9}
    learned: {alpha.rule: learned}
vary:
  weights: [default, self 0.5, self 0.7, self 0.9, learned]
seeds: [0, 1, 2, 3, 4]
paired: true
curves: false
objective: max:gain_mean
