description: Do learned weights beat the best common self-weight on the census districts, and do they resist poisoning?
experiment: census
set: {play.samples: 200, play.measure: 0}
variants:
  weights:
    default: {}
    self 0.6: {alpha.self_weight: 0.6}
    self 0.7: {alpha.self_weight: 0.7}
    self 0.8: {alpha.self_weight: 0.8}
    nearest: {topology: {generator: nearest_neighbours, arguments: {n: 20, k: 4}}}
    learned: {alpha.rule: learned}
    four learned: {alpha.rule: {kind: learned, options: {neighbours: 4}}}
    default poisoned: {conduct: &poisoners {share: 0.2, behaviour: {kind: poisoner, how: flip}}}
    learned poisoned: {alpha.rule: learned, conduct: *poisoners}
vary:
  weights: [default, self 0.6, self 0.7, self 0.8, nearest, learned, four learned, default poisoned, learned poisoned]
seeds: [0, 1, 2, 3, 4]
paired: true
curves: false
objective: max:gain_mean
