name: mild-skew
description: How close does the game come to federated learning on Fashion-MNIST with Dirichlet(0.5) label skew?
experiment: niid-bench
set:  # The first three settings were chosen with `scored: validation` and the seed 100.
  model.options.rows_per_cluster: 15
  model.personal.own_rows: private
  model.personal.options.steps: 6000
  model.personal.sample: 1
  split: dirichlet
  play.measure: 0
seeds: 3
curves: false
