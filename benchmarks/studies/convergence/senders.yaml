# Add --trust benchmarks.studies.convergence.networks --trust sklearn.linear_model
name: generate-or-pass-on
description: Distance, accuracy and leak of a VAE and a GAN on a ring, which generate their messages or pass rows on.
experiment:
  name: senders
  cares_about: all
  topology: {generator: ring, arguments: {n: 5}}
  alpha: {self_weight: 0.3}
  data:
    source: digits
    test_share: 0.2
    split: {kind: label, options: {assignment: [[0, 1], [2, 3], [4, 5], [6, 7], [8, 9]]}}
  model:
    kind: "benchmarks.studies.convergence.networks:VAE"
    options: {warmup: 200, steps: 100}
    personal: {kind: "sklearn.linear_model:LogisticRegression", options: {rows: 2000, max_iter: 300}, own_rows: generated}
  gossip: {balanced: false, encoding: plain}
  play: {runner: rounds, moves: 5, samples: 1000, baseline: false}
variants:
  models:
    vae: {}
    gan: {model.kind: "benchmarks.studies.convergence.networks:GAN"}
vary:
  models: [vae, gan]
  model.sender: [generate, pass-on]
seeds: 3
paired: true
curves: false
measure: [membership]
