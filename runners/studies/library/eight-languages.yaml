name: eight-languages
description: Do players with one language and two topics each learn all seven topics from synthetic sentence features?
experiment: eight-languages
set: {play.measure: 0}
vary:
  method: [alone, game, pooled]
seeds: [0, 1, 2, 3, 4]
curves: false
objective: max:accuracy_mean
tune:
  for: [method]
  set: {data.test.part: validation}
  seeds: [100, 101]
  candidates:
    alone: &models
      - {model: {kind: naive-bayes, options: {smoothing: 0.2}}}
      - {model: {kind: naive-bayes, options: {smoothing: 1}}}
      - {model: {kind: naive-bayes, options: {smoothing: 5}}}
      - {model: {kind: low-rank-mixture, release: public, options: {covariance: auto}}, gossip.sampling: independent}
    game: *models
    pooled: *models
figures:
  accuracy: {kind: dots, x: method, y: [accuracy_mean], title: test accuracy in the player's own language}
