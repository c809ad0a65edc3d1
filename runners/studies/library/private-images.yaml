# The constants of the privacy mechanism were chosen with `scored: validation`, on the first 50,000 training images of
# both data sets. ε does not cover this choice, and the constants may suit other data less well.
name: private-images
description: How accurate is a CNN that learns only from differentially private images?
experiment: private-images
set: {privacy.secret: false}
vary:
  graph: [complete]
  budget: [tight, loose]
  dataset: [mnist, fashion]
seeds: 3
curves: false
figures:
  accuracy: {kind: dots, x: budget, y: [accuracy_mean], by: dataset, title: accuracy of a CNN trained on generated images}
