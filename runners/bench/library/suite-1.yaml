# Version 1 of the benchmark suite. It is released, so its tasks, metrics and seeds do not change.
version: 1
aliases: {heart-disease: hospitals}  # The experiment `hospitals` has other data.

# Settings of all tasks, which a task may override. Each edge is a link of its own.
common:
  network: {compute: 1 s, latency: 50 ms, bandwidth: 10 Mbit/s}
  play: {runner: virtual, mode: synchronous, measure: 0, baseline: false}

methods:
  alone: {alpha.self_weight: 1.0}
  one exchange: {gossip.every: null}
  game, fixed weights: {}
  game, learned weights: {alpha.rule: learned, gossip.sampling: stratified, gossip.encoding: compact}
  neighbour averaging: {play.exchange: parameters}
  FedAvg: {play.exchange: fedavg}
  pooled: {alpha.self_weight: 1.0, data.pool: true}

# A task lists the methods that it plays for `one_move` only, because its model is fitted in closed form and further
# moves would give the same result at a higher cost.
tasks:
  census:
    description: Twenty census districts with 20 to 500 training rows each estimate the density of their residents.
    quality: log-likelihood
    seeds: 3
    one_move: &not_iterative [alone, one exchange, neighbour averaging, FedAvg, pooled]
    settings:  # The districts differ, so each mixes the global model with its own rows.
      FedAvg: {play.exchange: {kind: fedavg, options: {fine_tune: auto}}}
    experiment:
      topology: {generator: complete, arguments: {n: 20}}
      alpha: {self_weight: 0.3}
      data: {source: census, holdout: 0.0, train_rows: {min: 20, max: 500}}
      model: {family: product, smoothing: 1.0}
      play: {moves: 20, samples: 200}

  hospitals:
    description: Four hospitals with 25 training patients each predict heart disease.
    quality: accuracy
    seeds: 10
    one_move: *not_iterative
    experiment:
      topology: {generator: complete, arguments: {n: 4}}
      alpha: {self_weight: 0.3}
      data: {source: heart-disease, options: {one_hot: true}, holdout: 0.0, train_rows: 25}
      model: {kind: conditional-gaussian, options: {smoothing: 1.0}}
      play: {moves: 20, samples: 500}

  adult:
    description: Eight owners with 200 rows of Adult each synthesise a table, from which income is predicted.
    quality: TSTR AUC
    seeds: 3
    one_move: [alone, one exchange, pooled]
    not_applicable:
      neighbour averaging: &trees trees have no parameters that can be averaged
      FedAvg: *trees
    experiment:
      topology: {generator: complete, arguments: {n: 8}}
      alpha: {self_weight: 0.3}
      data: {source: adult, split: {kind: iid, options: {rows: 1200}}, holdout: 0.0, train_rows: 200}
      model: {kind: trees}
      play: {moves: 4, samples: 330}

  digits:
    description: Four hierarchical VAEs with 60 training digits each and skewed labels classify their own digits.
    quality: accuracy
    seeds: 3
    packages: [torch]
    experiment:
      topology: {generator: ring, arguments: {n: 4}}
      alpha: {self_weight: 0.4}
      data: {source: digits, options: {binarize: 0.5}, split: {kind: dirichlet, options: {concentration: 0.5}}, holdout: 0.0, train_rows: 60}
      model:
        kind: hvae
        # All networks start from the same weights, which parameter averaging needs.
        options: {label: true, publish_latents: false, latents: {z0: 8, z1: 16}, networks: {width: 64}, batch: 32, warmup: 100, steps: 30, rate: 0.002, decay: 1000.0, seed: 0}
      play: {moves: 8, samples: 300}

  mixed-models:
    description: Six players with three kinds of models and 15 training patients each diagnose breast cancer.
    quality: accuracy
    seeds: 5
    one_move: [alone, one exchange, pooled]
    not_applicable:
      neighbour averaging: &different the players have different models
      FedAvg: *different
    experiment:
      topology: {generator: ring, arguments: {n: 6}}
      alpha: {self_weight: 0.3}
      data: {source: breast-cancer, split: {kind: iid}, holdout: 0.0, train_rows: 15}
      model:
        kind: naive-bayes
        players:
          "1": &gaussian {kind: conditional-gaussian, options: {smoothing: 2.0}}
          "2": &tree_model {kind: trees}
          "4": *gaussian
          "5": *tree_model
      play: {moves: 8, samples: 300}

  byzantine:
    description: Fifteen players with 30 training digits each estimate their density, and three of them send falsified rows.
    quality: log-likelihood
    seeds: 5
    one_move: [alone, one exchange, FedAvg, pooled]
    settings:  # The attackers train on falsified rows, and the receivers aggregate robustly.
      neighbour averaging: {play.exchange: {kind: d-psgd, options: {aggregation: geometric-median}}}
      FedAvg: {play.exchange: {kind: fedavg, options: {aggregation: geometric-median}}}
    experiment:
      topology: {generator: small_world, arguments: {n: 15, k: 4, p: 0.2}, seed: 1}
      alpha: {self_weight: 0.3}
      data: {source: digits, options: {binarize: 0.5}, split: {kind: iid}, holdout: 0.0, train_rows: 30}
      model: {family: class-conditional-bernoulli, smoothing: 1.0}
      conduct: {share: 0.2, seed: 1, behaviour: {kind: poisoner, how: flip}}
      play: {moves: 20, samples: 200}

  slow-network:
    description: Twelve players with 30 training digits each gossip asynchronously for 30 s over links of 64 kbit/s.
    quality: log-likelihood
    seeds: 5
    one_move: [alone, one exchange, FedAvg, pooled]
    settings:
      neighbour averaging: {play.exchange: d-psgd}  # On a ring, parameters spread only with a step size below 1.
    experiment:
      topology: {generator: ring, arguments: {n: 12}}
      alpha: {self_weight: 0.3}
      data: {source: digits, options: {binarize: 0.5}, split: {kind: iid}, holdout: 0.0, train_rows: 30}
      model: {family: class-conditional-bernoulli, smoothing: 1.0}
      network: {latency: 300 ms, bandwidth: 64 kbit/s}
      play: {mode: asynchronous, moves: 30, samples: 200}
