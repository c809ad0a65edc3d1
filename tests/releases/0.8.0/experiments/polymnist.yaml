name: polymnist
description: A classifier of PolyMNIST learns with a helper model (paper, experiment C).
topology: {generator: path_graph, arguments: {n: [helper, main], create_using: DiGraph}}
alpha: {edges: [[helper, main, 0.5], [main, main, 0.5], [helper, helper, 1.0]]}
data:
  source: polymnist-built
  options: {part: train, rows: 5500}
  test: {part: test, rows: 2000, variables: [c, x]}
  split: {kind: sizes, options: {sizes: [5000, 500]}}
  holdout: 0.0
  observed: {helper: [c, s], main: [c, d, x]}
model:
  kind: dependency-network
  players:  # On validation rows, no method had a better rate or number of moves (benchmarks/studies/polymnist/tuning.yaml).
    helper: {kind: dependency-network, options: {variables: [c, s], architecture: inverting, networks: {width: 2, prior: false}, sweeps: 0, pixel_noise: false, batch: 100, steps: 40, rate: 0.005, decay: 500.0}}
    main: {kind: dependency-network, options: {variables: [c, d, s, x], architecture: inverting, sweeps: 0, class_sweeps: 2, pixel_noise: false, batch: 64, steps: 20, rate: 0.006, decay: 500.0}}
play: {runner: rounds, workers: 1, moves: 20, samples: 1600, measure: 3000}
variants:
  helper:
    synthetic: {}
    real: &real_pairs
      model.players.helper: {kind: empirical, options: {variables: [c, s]}}
    absent:
      alpha.edges: [[helper, main, 0.0], [main, main, 1.0], [helper, helper, 1.0]]
      model.players.helper: {kind: empirical, options: {variables: [c, s]}}
      model.players.main.options.variables: [c, d, x]
    classifier:
      alpha.edges: [[helper, main, 0.0], [main, main, 1.0], [helper, helper, 1.0]]
      data.observed.main: [c, x]
      model.players.helper: {kind: empirical, options: {variables: [c, s]}}
      model.players.main.options.variables: [c, x]
      model.players.main.options.learns: classifier
  labels:
    "100": {data.split.options.sizes: [5000, 100]}
    "500": {}
  files:
    built: {}
    published:
      data.source: polymnist
      data.options.segmentations: true
  scored:
    test: {}
    validation: {data.options.part: fit, data.test.part: validation}
  scale:
    paper:
      model.players.helper: {kind: dependency-network, options: {variables: [c, s], sweeps: 0, batch: 100, steps: 25, rate: 0.004, decay: 500.0}}
      helper=real: *real_pairs
      helper=absent: *real_pairs
      helper=classifier: *real_pairs
      model.players.main.options.architecture: paper
      model.players.main.options.latents: {z: 16}
      model.players.main.options.sweeps: 10
      model.players.main.options.class_sweeps: 100
      model.players.main.options.batch: 512
      model.players.main.options.steps: 100
      model.players.main.options.rate: 0.0001
      model.players.main.options.decay: null
      data.options.rows: 60000
      data.split.options.sizes: [30000, 30000]
      data.test.rows: 10000
      play.moves: 10000
      play.samples: 25600
