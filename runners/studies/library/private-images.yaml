name: private-images
description: How accurate is a CNN that learns only from differentially private images, on the complete graph and on a ring?
experiment: private-images
variants:
  game:
    ε = 1: {budget: tight, graph: complete}
    ε = 10: {budget: loose, graph: complete}
    ε = 1 on a ring: {budget: tight, graph: ring}
vary:
  game: [ε = 1, ε = 10, ε = 1 on a ring]
  dataset: [mnist, fashion]
seeds: 3
curves: false
figures:
  accuracy: {kind: dots, x: game, y: [accuracy_mean], by: dataset, title: accuracy of a CNN trained on generated images}
