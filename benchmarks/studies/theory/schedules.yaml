description: Does a replay predict the error of six games on six schedules, and does the diagnosis find their convergence?
experiment:
  name: schedules
  topology: {generator: ring, arguments: {n: 10}, seed: 1}
  data: {spread: 16.0}
  model: {family: gaussian, dimension: 4, smoothing: 1.0, start: reference}
  play: {runner: virtual, moves: 200, measure: 0, baseline: false}
variants:
  game:
    gaussian ring: {}
    poisson ring: {model.family: poisson}
    gaussian star: {topology.generator: star, alpha.self_weight: 0.1}
    bernoulli star: {topology.generator: star, model.family: bernoulli}
    complete: {topology.generator: complete, model.family: categorical}
    small world: {topology.generator: small_world, topology.arguments: {n: 10, k: 4, p: 0.2}, model.family: gaussian-diagonal}
  schedule:
    rounds: {}
    clocks: {network.compute: &poisson {kind: exponential}}
    loss: {network.compute: *poisson, network.loss: 0.2}
    delay: {network.compute: *poisson, network.latency: 1.0}
    random delay: {network.compute: *poisson, network.latency: {kind: exponential, mean: 0.5}, network.loss: 0.1}
    unequal speeds: {network.compute: {kind: lognormal, sigma: 0.5}, network.speed: {"0": 0.5, "1": 2.0}}
vary:
  game: [gaussian ring, poisson ring, gaussian star, bernoulli star, complete, small world]
  schedule: [rounds, clocks, loss, delay, random delay, unequal speeds]
seeds: 5
curves: false
measure: ["benchmarks.studies.theory.metrics:replay_ratio", "benchmarks.studies.theory.metrics:alarms"]
