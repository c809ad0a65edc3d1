name: federated-em
description: How well does the player with unlabelled speech classify it if a server averages one joint model of all variables?
experiment: speech-and-images
variants:
  baseline:
    em:
      model: {kind: conditional-gaussian}
      play: {runner: rounds, exchange: fedavg, moves: 60, measure: 0, measurements: 2, baseline: false}
set: {data.where: driver}
vary:
  baseline: [em]
seeds: [0, 1, 2, 3, 4]
measure: {players: {single: true}}
objective: max:accuracy_ear
curves: false
tune:
  for: [baseline]
  set: {scored: validation}
  seeds: [100]
  candidates:
    em:
      - {model.options.smoothing: 0.5, play.moves: 15}
      - {model.options.smoothing: 2.0, play.moves: 15}
      - {model.options.smoothing: 8.0, play.moves: 15}
      - {model.options.smoothing: 30.0, play.moves: 15}
      - {model.options.smoothing: 0.5}
      - {model.options.smoothing: 2.0}
      - {model.options.smoothing: 8.0}
      - {model.options.smoothing: 30.0}
