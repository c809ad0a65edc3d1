name: six-views
description: A player with unlabelled contours of digits learns their labels from an image player two hops away.
topology: {generator: path_graph, arguments: {n: [images, pairs, contours]}}
alpha: {self_weight: 0.3}
data:
  source: mfeat
  options: {part: fit}
  test: {part: test, shuffled: []}
  split: {kind: few, options: {rows_per_class: 30}}
  holdout: 0.0
  observed: {images: [image, label], pairs: [image, contour], contours: [contour]}
model: {release: public}  # The data is public, and so few rows could not be protected.
gossip: {balanced: false, encoding: plain}
play: {runner: rounds, moves: 4, samples: 2000, measure: 200}
variants:
  game:
    path: {}
    shuffled: {data.options.shuffled: [contour]}  # The control: an image no longer matches the contour beside it.
    ring:  # Eight players have three labelled rows of each class.
      topology: {generator: ring, arguments: {n: 8}}
      data.split.options.rows_per_class: 3
      data.observed:
        default: [image, contour, label]
        "0": [image, label]
        "2": [contour, label]
        "4": [image, label]
        "6": [contour, label]
    chain:  # Labels cross all six views, and only the first player has any.
      topology: {generator: path_graph, arguments: {n: 6}}
      data.split.options.rows_per_class: 18
      play.moves: 7
      data.observed:
        "0": [pixels, label]
        "1": [pixels, profile]
        "2": [profile, image]
        "3": [image, moments]
        "4": [moments, contour]
        "5": [contour, shape]
  method:
    game: {}
    alone: {alpha.self_weight: 1.0, play.moves: 1}
    pooled: {data.pool: true, alpha.self_weight: 1.0, play.moves: 1}
  scored:
    test: {}
    validation: {data.test.part: validation}
