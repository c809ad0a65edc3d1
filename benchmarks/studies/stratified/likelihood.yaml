name: likelihood
description: Held-out log-likelihood of four players with 200 rows of Adult each, with stratified or larger messages.
experiment:
  name: adult
  topology: {generator: complete, arguments: {n: 4}}
  alpha: {self_weight: 0.3}
  data: {source: adult, split: {kind: iid, options: {rows: 1000}}, holdout: 0.8}
  model: {kind: naive-bayes}
  gossip: {balanced: false, encoding: plain}
  play: {runner: rounds, moves: 5, samples: 50, measure: 0, baseline: false}
variants:
  kind:
    naive-bayes: {}
    trees: {model: {kind: trees, release: public, sender: generate, options: {clusters: false}, personal: {kind: null}}}
  sent: {independent: {}, stratified: {gossip.sampling: stratified}, doubled: {play.samples: 100}}
vary:
  kind: [naive-bayes, trees]
  sent: [independent, stratified, doubled]
seeds: [0, 1, 2, 3]
curves: false
measure: [players]
