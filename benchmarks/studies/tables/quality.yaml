# Needs: --trust benchmarks.studies.tables.plugins
# public.py names the data files, and scores.py defines the scores.
name: quality
description: Synthetic tables from the tree model, beside real rows and sequential CART.
experiment: one-player.yaml
variants:
  table:
    adult: &default {model.release: protected, model.sender: pass-on, model.options.clusters: true}
    heart: {<<: *default, data.source: "benchmarks.studies.tables.plugins:heart", data.split.options.rows: 920, play.measure: 460}
    census: {<<: *default, data.source: "benchmarks.studies.tables.plugins:census"}
vary: {table: [adult, heart, census]}
seeds: [0, 1, 2]
curves: false
measure: ["benchmarks.studies.tables.plugins:quality", "benchmarks.studies.tables.plugins:baselines"]
