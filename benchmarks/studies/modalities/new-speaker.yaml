name: new-speaker
description: The study of speech.yaml, tested in turn on each speaker of FSDD, whose recordings no player then holds.
experiment: speech-and-images
variants:
  speaker:
    george: {data.test.speakers: [george], data.options.speakers: [jackson, lucas, nicolas, theo, yweweler]}
    jackson: {data.test.speakers: [jackson], data.options.speakers: [george, lucas, nicolas, theo, yweweler]}
    lucas: {data.test.speakers: [lucas], data.options.speakers: [george, jackson, nicolas, theo, yweweler]}
    nicolas: {data.test.speakers: [nicolas], data.options.speakers: [george, jackson, lucas, theo, yweweler]}
    theo: {data.test.speakers: [theo], data.options.speakers: [george, jackson, lucas, nicolas, yweweler]}
    yweweler: {data.test.speakers: [yweweler], data.options.speakers: [george, jackson, lucas, nicolas, theo]}
  training:
    game: {play: {runner: rounds, moves: 4, samples: 2000, measure: 0, measurements: 2}}
    alone: {alpha.self_weight: 1.0, play: &one_move {runner: rounds, moves: 1, measure: 0, measurements: 2}, model.players: {}}
    pooled: {alpha.self_weight: 1.0, play: *one_move, model.players: {}, data.pool: true}
set: {data.where: driver, model.release: public}
vary:
  speaker: [george, jackson, lucas, nicolas, theo, yweweler]
  training: [alone, game, pooled]
seeds: [0, 1, 2]
measure: {players: {single: true}}
curves: false
