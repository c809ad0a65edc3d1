name: six-views
description: Do players with different views of handwritten digits learn labels from each other?
experiment: six-views
set: {play.measure: 0, play.measurements: 2}
vary:
  game: [path, shuffled, ring]
  method: [alone, game, pooled]
seeds: 5
curves: false
figures:
  # On a path the least accurate player is the last, which has only unlabelled contours.
  worst: {kind: dots, x: game, y: [accuracy_min], by: method, title: least accurate player}
  mean: {kind: dots, x: game, y: [accuracy_mean], by: method, title: mean over players}
