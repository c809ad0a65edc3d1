# Needs: --trust benchmarks.studies.tables.plugins
name: game
description: Quality, gain over training alone and leak of three IID players with 300 rows of Adult each.
experiment:
  name: adult
  topology: {generator: complete, arguments: {n: 3}}
  data: {source: adult, split: {kind: iid, options: {rows: 1300}}, holdout: 0.0, train_rows: 300}
  model: {kind: trees, release: public, personal: {kind: null}}
  gossip: {balanced: false, encoding: plain}
  play: {runner: rounds, samples: 500, baseline: true}
vary: {play.moves: [1, 20]}
seeds: [0, 1, 2]
curves: false
measure: [membership, "benchmarks.studies.tables.plugins:quality"]
