name: budget
description: Membership inference on players with 20 rows of 64 binary values, by privacy budget.
experiment: private
set: {privacy.secret: false, data.rows: 40, data.holdout: 0.5, model.dimension: 64, alpha.self_weight: 0.9, play.moves: 15, play.measure: 0, play.baseline: false}
variants:
  epsilon: {none: {privacy.epsilon: .inf}, ten: {privacy.epsilon: 10}, one: {privacy.epsilon: 1}}
vary: {epsilon: [none, ten, one]}
seeds: [2, 3, 4]
curves: false
measure: [membership]
