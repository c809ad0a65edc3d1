name: private-leak
description: Membership inference on the messages of the experiment private-images at ε = 1.
experiment: private-images
# The attacks need rows that a player has not trained on.
set: {data.holdout: 0.035, model.personal: {}}
vary:
  dataset: [mnist, fashion]
seeds: 3
curves: false
measure: {membership: {}}
