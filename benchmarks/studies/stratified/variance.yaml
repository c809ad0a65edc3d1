# Needs: --trust benchmarks.studies.stratified.metrics
name: variance
description: How much stratified sampling reduces the variance of a message's column means, by model.
experiment:
  name: one-player
  topology: {generator: complete, arguments: {n: 1}}
  alpha: {self_weight: 1.0}
  data: {source: adult, split: {kind: iid, options: {rows: 2000}}, holdout: 0.0}
  model: {kind: naive-bayes}
  play: {runner: rounds, moves: 1, measure: 0, baseline: false, metrics: {variance_ratio: "benchmarks.studies.stratified.metrics:variance_ratio"}}
variants:
  generator:
    trees: {model: {kind: trees, release: public, sender: generate, options: {clusters: false}, personal: {kind: null}}}
    naive-bayes: {model.kind: naive-bayes}
    ppca: {data: {source: digits}, model.kind: ppca}
    hvae:
      data: {source: digits, options: {binarize: 0.5}}
      model: {kind: hvae, options: {latents: {z0: 10, z1: 30}, label: true, warmup: 200, steps: 200}}
vary: {generator: [trees, naive-bayes, ppca, hvae]}
seeds: [0, 1, 2]
curves: false
measure: [players]
