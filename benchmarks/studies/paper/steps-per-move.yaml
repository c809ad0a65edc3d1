# Add --trust benchmarks.studies.paper.utility
# Time is counted in gradient steps. Every setting takes 375 steps alone, and then 1,125 in the game.
name: steps-per-move
description: The game of figure 1 with flow matching, from an exchange at every gradient step to the default moves.
experiment:
  name: steps-per-move
  cares_about: all
  topology: {generator: complete, arguments: {n: 2}}
  alpha: {self_weight: 0.5}
  data:
    source: mnist
    options: {binarize: 0.4375, part: validation}
    split: {kind: label, options: {assignment: [[0, 1, 2, 3, 4], [5, 6, 7, 8, 9]]}}
    holdout: 0.2
    judge: true
  model:
    kind: flow-matching
    options: {warmup: 375}
    personal: {kind: null}
  gossip: {balanced: false, encoding: plain}
  play:
    runner: rounds
    workers: 1
    measure: 2000
    measurements: 2
    baseline: false
    metrics: {utility: "benchmarks.studies.paper.utility:utility"}
variants:
  steps:  # Short moves send as many rows as their minibatches take from the neighbour.
    "1": {model.options.steps: 1, play.moves: 1125, play.samples: 64}
    "10": {model.options.steps: 10, play.moves: 113, play.samples: 640}
    "375": {model.options.steps: 375, play.moves: 3, play.samples: 2000}
  timing:
    rounds: {}
    latency 10:
      play.runner: virtual
      network.latency: 10
      steps=1: &one {network.compute: {kind: lognormal, sigma: 0.1, mean: 1}}
      steps=10: &ten {network.compute: {kind: lognormal, sigma: 0.1, mean: 10}}
      steps=375: &default {network.compute: {kind: lognormal, sigma: 0.1, mean: 375}}
    latency 200: {play.runner: virtual, network.latency: 200, steps=1: *one, steps=10: *ten, steps=375: *default}
vary:
  steps: ["1", "10", "375"]
  timing: [rounds, latency 10, latency 200]
seeds: 3
paired: true
curves: false
measure: [players]
