# First write the files with: python -m benchmarks.studies.defaults.prepare_tables
name: default-tables
description: Experiments that name only a table and a ring, under label skew, against six hand-made settings.
experiment:
  name: default-tables
  topology: {generator: ring, arguments: {n: 6}}
  data: {source: table, file: runs/defaults/adult.csv, label: label, player: owner, test_share: 0.25}
  play: {runner: rounds}
variants:
  table:
    adult: {}
    census: {data.file: runs/defaults/census.csv}
    digits: {data.file: runs/defaults/digits.csv}
  setting:  # What a setting leaves out is still derived.
    defaults: {}
    plain trees: {model.options: {prior: fitted, effect_scale: 1.0}}
    more moves: {play.moves: 8, play.samples: 500, alpha.self_weight: 0.1}
    more rows: {play.moves: 3, play.samples: 4000, model.options.leaf: 5}
    larger leaves: {model.options.leaf: 40}
    balanced:  # Trees cannot balance their messages, and the mixture takes no categorical columns.
      table=adult: &bayes {model.kind: naive-bayes, gossip.balanced: true, play.moves: 8, play.samples: 2000, alpha.self_weight: 0.1}
      table=census: *bayes
      table=digits: {model.kind: low-rank-mixture, gossip.balanced: true}
    boosting:  # Equal class weights would harm census, whose classes are very unequal.
      model.personal.kind: sklearn.ensemble:HistGradientBoostingClassifier
      model.personal.options: {max_iter: 30, max_depth: 4, learning_rate: 0.2, l2_regularization: 1.0}
      table=adult: &equal {model.personal.class_weights: equal}
      table=digits: *equal
    linear:
      model.personal.kind: sklearn.linear_model:LogisticRegression
      model.personal.options: {max_iter: 300}
      table=adult: *equal
      table=digits: *equal
vary:
  table: [adult, census, digits]
  setting: [defaults, plain trees, more moves, more rows, larger leaves, balanced, boosting, linear]
seeds: 3
paired: true
curves: false
