# Needs: --trust benchmarks.studies.hospitals.logistic
name: x-rays-dp-sgd
description: The hospitals of the study x-rays train a logistic regression by FedAvg, each with its own DP-SGD.
experiment: x-rays
variants:
  baseline:
    dp-sgd:
      model: {kind: "benchmarks.studies.hospitals.logistic:Logistic", options: {batch: 200, steps: 5}}
      gossip: {}
      play: {runner: rounds, exchange: fedavg, moves: 12, measure: 0}
set: {privacy.secret: false}
vary:
  baseline: [dp-sgd]
  privacy.epsilon: [4.0, 1.0]
seeds: [0, 1, 2]
curves: false
measure: {players: {single: true}}
objective: max:auc_mean
tune:
  for: [baseline, privacy.epsilon]
  set: {scored: validation}
  seeds: [100]
  candidates:
    dp-sgd:  # A personal model fine-tunes the result on the exact images, which the game's classifier sees too.
      - {model.options.rate: 0.01}
      - {model.options.rate: 0.03}
      - {model.options.rate: 0.1}
      - {model.options.rate: 0.01, model.personal.kind: same}
      - {model.options.rate: 0.03, model.personal.kind: same}
      - {model.options.rate: 0.1, model.personal.kind: same}
