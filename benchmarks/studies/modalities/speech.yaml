name: speech
description: How well does a player with unlabelled speech learn from labels that an image player holds two hops away?
experiment: speech-and-images
variants:
  pairs:
    matched: {}
    shuffled: {data.options.shuffled: true}
  training:
    game: {play: {runner: rounds, moves: 4, samples: 2000, measure: 0, measurements: 2}}
    alone: {alpha.self_weight: 1.0, play: &one_move {runner: rounds, moves: 1, measure: 0, measurements: 2}, model.players: {}}
    pooled: {alpha.self_weight: 1.0, play: *one_move, model.players: {}, data.pool: true}
set: {data.where: driver, model.release: public}
vary:
  pairs: [matched, shuffled]
  training: [alone, game, pooled]
seeds: [0, 1, 2, 3, 4]
measure: {players: {single: true}}
curves: false
