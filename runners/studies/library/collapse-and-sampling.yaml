name: collapse-and-sampling
description: Does stratified sampling prevent collapse, or only hide it?
experiment:
  name: collapse-and-sampling
  topology: {generator: ring, arguments: {n: 5}}
  alpha: {self_weight: 0.0, anchored: false}
  data: {rows: 1000, spread: 0.1}
  model: {family: bernoulli, dimension: 100, smoothing: 1.0}
  gossip: {balanced: false, encoding: plain}
  play: {runner: rounds, moves: 100, samples: 20, every: 2, measure: 1000, measurements: 6, baseline: false}
variants:
  kind:
    bits: {}
    rare categories:  # All players start from the same 40 words, of which 36 are rarer than 1 in 20.
      data: {source: zipf, options: {words: 40}, split: {kind: whole}, holdout: 0.0}
      model: {family: categorical}
    Gaussian: {model.family: gaussian-diagonal}
    full covariance: {model.family: gaussian-full, model.dimension: 4}
    trees:
      data: {source: breast-cancer, split: {kind: iid}}
      model:  # Each move refits all rows, as the other models do.
        kind: trees
        release: public
        sender: generate
        options: {variables: [diagnosis, area, concavity], clusters: false}
        personal: {kind: null}
      play.moves: 10
      play.samples: 100
    neural:
      data: {source: digits, options: {binarize: 0.5}, split: {kind: iid}}
      model:
        kind: hvae
        release: public
        options: {label: true, class_prior: learned, publish_latents: false, latents: {z0: 4, z1: 8}, networks: {width: 32}, batch: 50, warmup: 60, steps: 6, rate: 0.02}
      play.moves: 10
      play.samples: 50
  graph:
    ring: {}
    complete: {topology.generator: complete}
    star: {topology.generator: star}
vary:
  kind: [bits, rare categories, Gaussian, full covariance, trees, neural]
  graph: [ring, complete, star]
  gossip.sampling: [independent, stratified]
seeds: 3
paired: true
measure: [collapse, volume, events, survival, coverage, players]
figures:
  variance: {kind: scatter, x: variance_left_predicted, y: [variance_left], by: gossip.sampling, title: variance retained in each run}
  volume: {kind: scatter, x: volume_left_predicted, y: [volume_left], by: gossip.sampling, x_scale: log, y_scale: log, title: volume retained by Gaussian models}
  categories: {x: graph, y: [events_left], by: gossip.sampling, where: {kind: rare categories}, title: rare categories retained}
  tails: {kind: dots, x: kind, labels: {kind: model}, y: [values_covered], by: gossip.sampling, title: real values within the generated range}
  correlations: {kind: dots, x: kind, labels: {kind: model}, y: [correlation_error], by: gossip.sampling, title: error of the correlations}
  trees: {kind: curves, y: [held_out], by: gossip.sampling, where: {kind: trees, graph: ring}, title: table models on the ring}
  neural: {kind: curves, y: [held_out], by: gossip.sampling, where: {kind: neural, graph: ring}, title: neural models on the ring}
