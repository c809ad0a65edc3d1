name: communication
description: How many bytes does a given Nash gap need, depending on the size, frequency and sampling of messages?
experiment:
  name: communication
  topology: {generator: small_world, arguments: {n: 20, k: 4, p: 0.2}, seed: 1}
  data: {spread: 16.0}
  model: {family: gaussian, dimension: 4, start: reference}
  play: {runner: virtual, moves: 60, samples: 100, every: 1.0, measure: 0}
variants:
  rows:
    independent: {}
    stratified: {gossip.sampling: stratified}
    stratified in 16 bits: {gossip.sampling: stratified, gossip.encoding: compact-16}
vary:
  rows: [independent, stratified, stratified in 16 bits]
  play.samples: [16, 24, 32, 64, 400, 1600, 3200]
  gossip.every: [1, 2, 4]
seeds: 3
measure: [{reach: {gap: 0.001}}, {averaging: {gap: 0.001}}]
objective: min:bytes_to_target
figures:
  bytes: {x: play.samples, y: [bytes_to_target, averaging_bytes], by: rows, labels: {rows: rows of a message}, where: {gossip.every: 1}, x_scale: log, y_scale: log, title: bytes until the Nash gap is 0.001 nats}
  moves: {x: play.samples, y: [moves_to_target], by: gossip.every, where: {rows: stratified}, x_scale: log, y_scale: log, title: moves until the Nash gap is 0.001 nats with stratified rows}
