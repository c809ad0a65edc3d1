name: x-rays-recipe
description: The hospitals of the study x-rays play with privacy.recipe, and with no tuned setting.
experiment: x-rays
variants:
  settings:
    recipe:
      model: {}
      gossip: {}
      play: {runner: rounds, measure: 0}
      privacy.recipe: true
set: {privacy.secret: false}
vary:
  settings: [recipe]
  privacy.epsilon: [1.0, 4.0, 10.0]
seeds: [0, 1, 2]
curves: false
measure: [membership]
