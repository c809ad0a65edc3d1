name: hundred
description: Among 100 players, do further exchanges keep paying, and how far does membership information travel?
experiment: data-or-parameters
set: {regime: hundred}
vary:
  method: [game, short-game, relay, flooding, lda, pooled]
seeds: 3
paired: true
measure: {observer: {where: {method: [game, short-game, relay, flooding]}}}
figures:
  bytes: {kind: curves, x: bytes, y: [accuracy], by: method, title: 100 players}
