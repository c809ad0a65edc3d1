# Needs: --trust benchmarks.studies.tables.plugins
# public.py names the data files, and scores.py defines the scores.
name: private
description: Synthetic tables under a privacy budget, by the rules that their schema declares.
experiment: one-player.yaml
set: {privacy.secret: false, privacy.epsilon: 1, privacy.delta: 1.0e-5}
variants:
  table:
    adult: {}
    census: {data.source: &census "benchmarks.studies.tables.plugins:census", data.options.rules: none}
    code book: {data.source: *census, data.options.rules: code book}
    districts: {data.source: *census, data.options.rules: districts}
vary:
  table: [adult, census, code book, districts]
seeds: [0, 1, 2]
curves: false
measure: [players, "benchmarks.studies.tables.plugins:quality", "benchmarks.studies.tables.plugins:broken"]
