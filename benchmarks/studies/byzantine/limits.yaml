name: limits
description: Other attacks, and cases in which a screen fails, with 20 players on a small-world graph.
experiment: poisoned
set: {topology.arguments.n: 20, play.measure: 0, play.baseline: false}
variants:
  case:
    free rider: {play.moves: 40, conduct.behaviour: {kind: free-rider, how: copy}}
    mute: {play.moves: 40, conduct.behaviour: {kind: mute}}
    small shift: {play.moves: 40, conduct.behaviour.by: 0.25, defence.screen: {limit: 0.2}}
    flipped labels:
      play.moves: 12
      data: {source: digits, options: {binarize: 0.5}}
      model: &model {family: class-conditional-bernoulli, smoothing: 1}
      conduct.behaviour: {kind: poisoner, how: flip, by: 1}
      defence.screen: {}
    label skew:
      play.moves: 12
      data: &skewed {source: digits, options: {binarize: 0.5}, split: {kind: label, options: {classes_per_player: 2}}}
      model: *model
      conduct: {}
      defence.screen: {}
    label skew with limit: {play.moves: 12, data: *skewed, model: *model, conduct: {}, defence.screen: {limit: 0.2}}
vary:
  case: [free rider, mute, small shift, flipped labels, label skew, label skew with limit]
seeds: [0, 1, 2]
curves: false
measure: ["benchmarks.studies.byzantine.metrics:rejections"]
