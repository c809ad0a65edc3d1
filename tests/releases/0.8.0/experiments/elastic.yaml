name: elastic
description: Two players join and one leaves during the run.
topology: {generator: small_world, arguments: {n: 10, k: 4, p: 0.2}, seed: 1}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4}
network: {compute: {kind: exponential}}
changes:
  kind: membership
  events: [[40.0, "8", join], [80.0, "9", join], [120.0, "0", leave]]
  rule: proportional
play: {runner: virtual, moves: 320, samples: 2000}
