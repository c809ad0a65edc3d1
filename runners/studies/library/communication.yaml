name: communication
description: Are few large messages better than many small ones?
experiment:
  name: communication
  topology: {generator: small_world, arguments: {n: 20, k: 4, p: 0.2}, seed: 1}
  data: {spread: 16.0}
  model: {family: gaussian, dimension: 4, start: reference}
  play: {runner: virtual, moves: 60, samples: 100, every: 1.0, measure: 0}
vary:
  play.samples: [400, 800, 1600, 3200, 6400, 12800]
  gossip.every: [1, 2, 4, 8]
seeds: 3
measure: [{reach: {gap: 0.001}}, {averaging: {gap: 0.001}}]
objective: min:bytes_to_target
figures:
  bytes: {x: play.samples, y: [bytes_to_target, averaging_bytes], by: gossip.every, x_scale: log, y_scale: log, title: bytes until the Nash gap is 0.001 nats}
  moves: {x: play.samples, y: [moves_to_target], by: gossip.every, x_scale: log, y_scale: log, title: moves until the Nash gap is 0.001 nats}
