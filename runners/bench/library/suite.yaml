# The benchmark suite. See "Changing the benchmark" in EXTENDING.md.
version: 3

# Settings of all tasks, which a task may override. Each edge is a link of its own.
common:
  data: {plain_split: true}  # As in the built-in data sets, rows that are equal by chance stay.
  network: {compute: 1 s, latency: 50 ms, bandwidth: 10 Mbit/s}
  play: {runner: virtual, mode: synchronous, measure: 0, baseline: false}

methods:
  alone: {alpha.self_weight: 1.0, play.moves: 1, play.mode: synchronous, gossip: {}}
  game: {}
  baseline: {gossip: {}}
  forward-only: {}
  pooled: {alpha.self_weight: 1.0, play.moves: 1, play.mode: synchronous, gossip: {}, data.pool: true}

# The data is public, and the recorded results use mixtures that do not protect their rows (`release: public`).
# The name of a candidate states what it changes, and that of a competing method begins with its algorithm.
tasks:
  two-classes: &images
    description: Ten players each have 600 Fashion-MNIST images of 28 × 28 pixels from two classes.
    quality: test accuracy
    seeds: 3
    seconds: 30
    packages: [torch]
    membership: false  # The attacks would take longer than the task.
    validation: {data.test.part: validation}
    tuning_seeds: [100]
    experiment: &image_experiment
      topology: {generator: complete, arguments: {n: 10}}
      alpha: {self_weight: 0.1}
      data: &image_data
        source: fashion-mnist
        options: {part: fit}
        test: {part: test}
        split: &two_classes {kind: label, options: {classes_per_player: 2, assignment: niid-bench}}
        holdout: 0.0
        train_rows: 600
      model: {kind: low-rank-mixture, personal: {kind: mlp, sample: 1, options: {standardise: true}}}
      gossip: {every: null, balanced: false, encoding: compact-8}
      network: {example_time: 0.1 ms}
      play: {moves: 1, samples: 2000}
    settings:
      alone: &unused_generator {model.kind: naive-bayes}  # Nothing is generated, so the cheapest model will do.
      pooled: *unused_generator
      baseline: {play.moves: 1000, play.time_limit: 29 s}
      forward-only: {gossip: {balanced: false, encoding: compact-8}}
    # The candidates start from the choices of the study data-or-parameters.
    candidates: &image_candidates
      alone:
        100 steps: {model.personal.options.steps: 100}
        400 steps: {model.personal.options.steps: 400}
        400 steps, raw pixels: {model.personal.options: {steps: 400}}
      game:
        clusters of 60, 2000 steps: &medium {model.release: public, model.options: {covariance: shared, rows_per_cluster: 60}}
        clusters of 30, 4000 steps: &fine {model.release: public, model.options: {covariance: shared, rows_per_cluster: 30}, model.personal.options.steps: 4000}
        clusters of 100, 4000 steps: &coarse {model.release: public, model.options: {covariance: shared, rows_per_cluster: 100}, model.personal.options.steps: 4000}
      baseline:
        RelaySGD, 8 bits, 1 step, rate 0.2: &relay_sgd {play.exchange: {kind: relay-sgd, options: {bits: 8, steps: 1, batch: 256, rate: 0.2, horizon: 50, outer_momentum: 0.9}}}
        RelaySGD, 8 bits, 3 steps, rate 0.05: {play.exchange: {kind: relay-sgd, options: {bits: 8, steps: 3, batch: 128, rate: 0.05, horizon: 50, outer_momentum: 0.8}}}
        FedAvg, 8 bits, 5 steps, rate 0.1: &fedavg {play.exchange: {kind: fedavg, options: {bits: 8, steps: 5, batch: 128, rate: 0.1, horizon: 30}}}
      forward-only:
        relay, clusters of 60, 2000 steps: {<<: *medium, play.exchange: relay}
        flooding, clusters of 30, 4000 steps: {<<: *fine, play.exchange: &flooding {kind: flooding, options: {draws: 50000}}}
        flooding, clusters of 100, 4000 steps: {<<: *coarse, play.exchange: *flooding}
      pooled:
        1000 steps: {model.personal.options.steps: 1000}
        2000 steps, raw pixels: {model.personal.options: {steps: 2000}}
        4000 steps, raw pixels: {model.personal.options: {steps: 4000}}

  dirichlet:
    <<: *images
    description: Ten players each have 600 Fashion-MNIST images of 28 × 28 pixels, with Dirichlet class shares.
    experiment:
      <<: *image_experiment
      data:
        <<: *image_data
        split: {kind: dirichlet, options: {concentration: 0.5, capped: true, minimum: 10}}
    candidates:
      <<: *image_candidates
      baseline:
        RelaySGD, 8 bits, 1 step, rate 0.2: *relay_sgd
        FedAvg, 8 bits, 5 steps, rate 0.1: *fedavg
        FedAvg, 8 bits, 15 steps, rate 0.05, weight decay 0.003: {play.exchange: {kind: fedavg, options: {bits: 8, steps: 15, rate: 0.05, horizon: 30, weight_decay: 0.003}}}

  modalities:
    description: Three players on a path have labelled images, unlabelled pairs of images and speech, and unlabelled speech.
    quality: test accuracy
    seeds: 3
    seconds: 30
    packages: [soundfile]
    membership: false  # The players hold out no rows.
    not_applicable: {forward-only: the players have different variables}
    validation: {data.test.part: validation}
    tuning_seeds: [100]
    experiment:
      topology: {generator: path_graph, arguments: {n: [eye, both, ear]}}
      alpha: {self_weight: 0.3}
      data:
        source: spoken-mnist
        options: {part: fit}
        encoders: {speech: log-mel}
        test: {part: test}
        holdout: 0.0
        observed: {eye: [image, label], both: [image, speech], ear: [speech]}
      model: {kind: low-rank-mixture, release: public}
      gossip: {balanced: false, encoding: compact-16}
      play: {moves: 3, samples: 2000}
    settings:
      baseline:  # Each player completes its rows under a joint model of all variables, and a server averages the statistics.
        model: {kind: conditional-gaussian, options: {variables: [image, speech, label]}}
        play.exchange: fedavg
        play.moves: 14
    candidates:
      alone:
        pooled covariances: {}
        separate covariances: {model.options.covariance: separate}
        separate covariances, rank 10: {model.options: {covariance: separate, rank: 10}}
        LDA: {model: {kind: conditional-gaussian, options: {smoothing: 10.0}}}
        rank 10: {model.options.rank: 10}
        LDA, smoothing 100: {model: {kind: conditional-gaussian, options: {smoothing: 100.0}}}
      game:
        3 moves, 2000 rows: {}
        3 moves, 4000 rows: {play.samples: 4000}
        6 moves, 2000 rows: {play.moves: 6}
        6 moves, 2000 rows, self-weight 0.6: {play.moves: 6, alpha.self_weight: 0.6}
        2 moves, 4000 rows: {play.moves: 2, play.samples: 4000}
        3 moves, 6000 rows: {play.samples: 6000}
      baseline:
        federated EM, smoothing 0.1: {model.options.smoothing: 0.1}
        federated EM, smoothing 0.5: {model.options.smoothing: 0.5}
        federated EM, smoothing 2: {model.options.smoothing: 2.0}
        federated EM, smoothing 8: {model.options.smoothing: 8.0}
        federated EM, smoothing 30: {model.options.smoothing: 30.0}
        federated EM, smoothing 8, 60 components: {model.options.smoothing: 8.0, model.options.components: 60}

  districts: &census
    description: Twenty census districts with 20 to 300 training rows each estimate the density of their residents.
    quality: personal log-likelihood
    seeds: 5
    seconds: 30
    validation: &other_half {data.options.half: validation}
    tuning_seeds: [100]
    experiment: &census_experiment
      topology: {generator: complete, arguments: {n: 20}}
      alpha: {self_weight: 0.3}
      data:
        source: &half nashgossip.runners.bench.halves:load_half
        options: {of: census, half: test, declared: true}
        holdout: 0.0
        train_rows: {min: 20, max: 300}
      model: {family: product, smoothing: 1.0}
      gossip: &stratified {sampling: stratified, encoding: compact}
      play: {moves: 10, samples: 500, baseline: true}  # The held-out score of a personal model is part of its gain.
    settings:
      baseline: {play.exchange: fedavg, play.moves: 1}
      forward-only: &forward_once {model.personal.kind: same, gossip: {encoding: compact}, play.moves: 1}
    candidates:
      alone: &census_smoothing
        smoothing 1: {model.smoothing: 1.0}
        smoothing 2: {model.smoothing: 2.0}
        smoothing 3: {model.smoothing: 3.0}
        smoothing 4: {model.smoothing: 4.0}
        smoothing 6: {model.smoothing: 6.0}
        smoothing 10: {model.smoothing: 10.0}
      game:
        fixed self-weight 0.8, smoothing 1: {alpha.self_weight: 0.8}
        learned weights, smoothing 0.3: {alpha.rule: learned, model.smoothing: 0.3}
        learned weights, smoothing 1: {alpha.rule: learned}
        one exchange, personal model, smoothing 1: &personal {model.personal.kind: same, gossip.every: null, play.moves: 1}
        one exchange, personal model, smoothing 0.3: {<<: *personal, model.smoothing: 0.3}
        one exchange, personal model, smoothing 0.1: {<<: *personal, model.smoothing: 0.1}
      baseline:
        FedAvg, own share 0.7, smoothing 0.3: {play.exchange.options.fine_tune: 0.7, model.smoothing: 0.3}
        FedAvg, cross-validated own share, smoothing 0.3: {play.exchange.options.fine_tune: auto, model.smoothing: 0.3}
        FedAvg, cross-validated own share, smoothing 1: {play.exchange.options.fine_tune: auto}
        FedAvg, cross-validated own share, smoothing 0.1: {play.exchange.options.fine_tune: auto, model.smoothing: 0.1}
        FedAvg, cross-validated own share, smoothing 0.6: {play.exchange.options.fine_tune: auto, model.smoothing: 0.6}
        FedAvg, geometric median, cross-validated own share, smoothing 0.6: {play.exchange.options: {fine_tune: auto, aggregation: geometric-median}, model.smoothing: 0.6}
      forward-only: &census_forwarding
        relay, smoothing 0.3: {play.exchange: relay, model.smoothing: 0.3}
        relay, smoothing 1: {play.exchange: relay}
        flooding, smoothing 0.1: {play.exchange: flooding, model.smoothing: 0.1}
        flooding, smoothing 0.3: {play.exchange: flooding, model.smoothing: 0.3}
        flooding, smoothing 1: {play.exchange: flooding}
        flooding, smoothing 2: {play.exchange: flooding, model.smoothing: 2.0}

  privacy:
    <<: *census
    description: The same twenty census districts have personal models, and send only what a privacy budget of ε = 1 covers.
    experiment:
      <<: *census_experiment
      model: {family: product, smoothing: 1.0, personal: {kind: same}}
      privacy: {epsilon: 1.0, delta: 1.0e-5, secret: false}
      play: {moves: 1, samples: 500, baseline: true}
    settings:
      alone: &without_noise {privacy: {}, model: {family: product, smoothing: 1.0}}
      pooled: *without_noise
      forward-only: *forward_once
    candidates:
      alone: *census_smoothing
      game:
        one exchange, smoothing 0.1: {gossip.every: null, model.smoothing: 0.1}
        one exchange, smoothing 0.3: {gossip.every: null, model.smoothing: 0.3}
        one exchange, smoothing 1: {gossip.every: null}
        one exchange, smoothing 2: {gossip.every: null, model.smoothing: 2.0}
        3 moves, smoothing 0.3: {play.moves: 3, model.smoothing: 0.3}
        3 moves, smoothing 1: {play.moves: 3}
      baseline:
        FedAvg, smoothing 0.1: {play.exchange: fedavg, model.smoothing: 0.1}
        FedAvg, smoothing 0.3: {play.exchange: fedavg, model.smoothing: 0.3}
        FedAvg, smoothing 1: {play.exchange: fedavg}
        FedAvg, smoothing 2: {play.exchange: fedavg, model.smoothing: 2.0}
        # The median gives less weight to the noisy releases of small districts.
        FedAvg, geometric median, smoothing 0.3: {play.exchange: &median {kind: fedavg, options: {aggregation: geometric-median}}, model.smoothing: 0.3}
        FedAvg, geometric median, smoothing 1: {play.exchange: *median}
      forward-only: *census_forwarding

  poisoning: &digits
    description: Fifteen players with 30 training digits each estimate their density, and three of them falsify their rows.
    quality: log-likelihood
    seeds: 5
    seconds: 30
    not_applicable: {forward-only: 'the task scores generators, which forwarding does not train'}
    validation: *other_half
    tuning_seeds: [100]
    experiment:
      topology: {generator: small_world, arguments: {n: 15, k: 4, p: 0.2}, seed: 1}
      alpha: {self_weight: 0.3}
      data: &digit_data {source: *half, options: {of: digits, half: test, binarize: 0.5}, split: {kind: iid}, holdout: 0.0, train_rows: 30}
      model: {family: class-conditional-bernoulli, smoothing: 1.0}
      conduct: {share: 0.2, seed: 1, behaviour: {kind: poisoner, how: flip}}
      gossip: *stratified
      play: {moves: 12, samples: 500}
    candidates:
      alone: &digit_smoothing
        smoothing 1: {model.smoothing: 1.0}
        smoothing 3: {model.smoothing: 3.0}
        smoothing 5: {model.smoothing: 5.0}
        smoothing 7: {model.smoothing: 7.0}
        smoothing 10: {model.smoothing: 10.0}
        smoothing 15: {model.smoothing: 15.0}
      game:
        fixed self-weight 0.1, smoothing 0.3: {alpha.self_weight: 0.1, model.smoothing: 0.3}
        learned weights, smoothing 0.3: {alpha.rule: learned, model.smoothing: 0.3}
        learned weights, smoothing 1: {alpha.rule: learned}
        learned weights, self-weight from 0.1, smoothing 0.3: {alpha.rule: &low {kind: learned, options: {min_self_weight: 0.1}}, model.smoothing: 0.3}
        learned weights, self-weight from 0.1, smoothing 1: {alpha.rule: *low}
        trust scores, self-weight 0.1, smoothing 0.3: {alpha.rule: trust, alpha.self_weight: 0.1, model.smoothing: 0.3}
      baseline:
        FedAvg, smoothing 0.1: {play.exchange: fedavg, play.moves: 1, model.smoothing: 0.1}
        FedAvg, geometric median, smoothing 0.03: {play.exchange: *median, play.moves: 1, model.smoothing: 0.03}
        FedAvg, geometric median, smoothing 0.1: {play.exchange: *median, play.moves: 1, model.smoothing: 0.1}
        FedAvg, geometric median, smoothing 0.3: {play.exchange: *median, play.moves: 1, model.smoothing: 0.3}
        D-PSGD, geometric median, smoothing 0.1: &robust {play.exchange: {kind: d-psgd, options: {aggregation: geometric-median}}, play.moves: 27, model.smoothing: 0.1}
        D-PSGD, geometric median, smoothing 0.3: {<<: *robust, model.smoothing: 0.3}
      pooled: &pooled_smoothing
        smoothing 1: {model.smoothing: 1.0}
        smoothing 3: {model.smoothing: 3.0}
        smoothing 10: {model.smoothing: 10.0}

  slow-ring:
    <<: *digits
    description: Twelve players on a ring, with 30 training digits each, estimate their density over links of 64 kbit/s.
    experiment:
      topology: {generator: ring, arguments: {n: 12}}
      alpha: {self_weight: 0.3}
      data: *digit_data
      model: {family: class-conditional-bernoulli, smoothing: 1.0}
      gossip: *stratified
      network: {latency: 300 ms, bandwidth: 64 kbit/s, read_at: end}  # as in the recorded results
      play: {mode: asynchronous, moves: 29, samples: 500}
    candidates:
      alone: *digit_smoothing
      game:
        self-weight 0.02, smoothing 1: {alpha.self_weight: 0.02}
        self-weight 0.05, smoothing 0.5: {alpha.self_weight: 0.05, model.smoothing: 0.5}
        self-weight 0.05, smoothing 1: {alpha.self_weight: 0.05}
        self-weight 0.1, smoothing 1: {alpha.self_weight: 0.1}
        self-weight 0.05, smoothing 0.5, step size 0.5: {alpha.self_weight: 0.05, model.smoothing: 0.5, model.step.size: 0.5}
        learned weights, self-weight from 0.1, smoothing 1: {alpha.rule: *low}
      baseline:
        FedAvg, smoothing 1: &one_round {play.exchange: fedavg, play.moves: 1, play.mode: synchronous}
        FedAvg, smoothing 0.3: {<<: *one_round, model.smoothing: 0.3}
        FedAvg, smoothing 0.1: {<<: *one_round, model.smoothing: 0.1}
        D-PSGD, smoothing 1: {play.exchange: d-psgd}
        D-PSGD, smoothing 0.3: {play.exchange: d-psgd, model.smoothing: 0.3}
        push-sum, smoothing 0.3: {play.exchange: push-sum, model.smoothing: 0.3}
      pooled: *pooled_smoothing

  niid-bench:  # It follows a published protocol, so it has no budget and no tuning.
    description: Ten players with two classes each divide all training images of Fashion-MNIST, and train the CNN of NIID-Bench.
    default: false
    not_applicable: {forward-only: the published protocol does not include it}
    quality: test accuracy
    seeds: 3
    packages: [torch]
    membership: false
    experiment:
      <<: *image_experiment
      data: {source: fashion-mnist, options: {part: train}, test: {part: test}, split: *two_classes, holdout: 0.0}
      model: {kind: low-rank-mixture, personal: {kind: cnn, sample: 1}}
      network: {example_time: 1 ms}
      play: {moves: 1, samples: 6000}
    settings: {alone: *unused_generator, pooled: *unused_generator, game: &public {model.release: public, model.options: {covariance: auto}}, forward-only: *public, baseline: {model.options.covariance: auto}}
    candidates:
      baseline:
        FedAvg, 50 rounds of 10 epochs: {play.exchange: {kind: fedavg, options: {epochs: 10, batch: 64, rate: 0.01, momentum: 0.9}}, play.moves: 50}
