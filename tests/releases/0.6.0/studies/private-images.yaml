name: private-images
description: How accurate is a CNN that learns only from differentially private images?
experiment: private-images
vary:
  graph: [complete]
  budget: [tight, loose]
  dataset: [mnist, fashion]
seeds: 3
curves: false
figures:
  accuracy: {kind: dots, x: budget, y: [accuracy_mean], by: dataset, title: accuracy of a CNN trained on generated images}
