name: neural-verifiers
description: Does a verifier prevent the collapse of small neural networks that train only on synthetic digits?
experiment: crowd
set:
  topology: {generator: ring, arguments: {n: 9}}
  alpha: {self_weight: 0.0, anchored: false}
  data.split: {kind: iid}
  data.judge: true
  play.moves: 60
  play.samples: 50
  play.measure: 500
  play.measurements: 13
variants:
  verifier:
    none: {}
    classifier: {verifier: {kind: classifier}}
    judge: {verifier: {kind: judge}}
vary:
  verifier: [none, classifier, judge]
seeds: 3
measure: [players]
objective: min:mean_distance_real
figures:
  distance: {kind: dots, x: verifier, y: [mean_distance_real], title: distance of generated digits from real ones}
  diversity: {kind: dots, x: verifier, y: [mean_diversity], title: diversity of generated digits after 60 moves}
