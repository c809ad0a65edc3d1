name: speech-and-images
description: Unlabelled speech gets its labels from images two hops away. The pairs between them are matched by label.
topology: {generator: path_graph, arguments: {n: [eye, both, ear]}}
alpha: {self_weight: 0.3}
data:
  source: spoken-mnist
  options: {part: fit}
  encoders: {speech: log-mel}
  test: {part: test, shuffled: false}
  holdout: 0.0
  observed: {eye: [image, label], both: [image, speech], ear: [speech]}
  where: players
model:
  personal: {kind: null}
  players: {eye: {kind: flow, options: {latent: 16, width: 128, warmup: 2000, steps: 50}}}
gossip: {balanced: false, encoding: plain}
play: {runner: ray, mode: asynchronous, rate: 0.5, moves: 12, samples: 2000, measure: 200}
variants:
  method:
    game: {}
    alone: {alpha.self_weight: 1.0, play.moves: 1}
    pooled: {data.pool: true, data.where: driver, model.players: {}, alpha.self_weight: 1.0, play.moves: 1}
  scored: {test: {}, validation: {data.test.part: validation}}
