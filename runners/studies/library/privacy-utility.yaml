name: privacy-utility
description: What do census districts gain under a privacy budget, and how much do their messages leak?
experiment: census
variants:
  epsilon:
    '0.5': {privacy.epsilon: 0.5}
    '1': {privacy.epsilon: 1.0}
    '4': {privacy.epsilon: 4.0}
    '10': {privacy.epsilon: 10.0}
    none: {privacy.epsilon: .inf}
set: {privacy.secret: false, play.measure: 0, data.declared: true}  # Trials without a budget have the same categories.
vary:
  epsilon: ['0.5', '1', '4', '10', none]
  method: [personal, fedavg, game]
seeds: 5
paired: true
measure: [smoothing, membership]
figures:
  gain: {kind: dots, x: epsilon, y: [gain_mean], by: method, labels: {epsilon: privacy budget ε}, title: gain over training alone without noise}
  attack: {kind: dots, x: epsilon, y: [membership_auc_first], by: method, labels: {epsilon: privacy budget ε}, title: strongest attack on the first message}
