name: sync-or-async
description: Does asynchronous gossip reach a given error sooner than synchronous rounds with stragglers?
experiment:
  name: sync-or-async
  topology: {generator: small_world, arguments: {n: 100, k: 4, p: 0.05}, seed: 1}
  alpha: {self_weight: 0.05}
  # Players start from their own data. From a common reference, an asynchronous player would have a head start, because
  # its first move begins before the uninformed first messages arrive.
  model: {family: gaussian, dimension: 16}
  gossip: {sampling: stratified}
  network:
    sites: {file: planetlab, assignment: sample, if_missing: generate}
    compute: 1 s
  play: {runner: virtual, moves: 40, samples: 64, measure: 0, baseline: false}
variants:
  waiting:
    global barrier: {play.mode: synchronous}
    neighbour barrier: {play.mode: neighbours}
    deadline: {play.mode: synchronous, play.deadline: 2 s, play.moves: 50}
    free gossip: {play.moves: 80, play.every: 0.5}
  stragglers:
    none: {}
    mild: {network.compute: {kind: lognormal, mean: 1 s, sigma: 0.3}, network.churn: {up: 5 min, down: 2 s}}
    severe: {network.compute: {kind: lognormal, mean: 1 s, sigma: 1.0}, network.churn: {up: 5 min, down: 2 s}}
vary:
  stragglers: [none, mild, severe]
  waiting: [global barrier, neighbour barrier, deadline, free gossip]
seeds: 4
measure: [{reach: {error: 0.012}}, letters]
figures:
  error: {kind: curves, x: simulated_time, y: [error_rms, predicted_error_rms], by: waiting, labels: {waiting: synchronisation}, where: {stragglers: severe}, x_scale: log, y_scale: log, title: error with severe stragglers and churn}
  no-stragglers: {kind: curves, x: simulated_time, y: [error_rms, predicted_error_rms], by: waiting, labels: {waiting: synchronisation}, where: {stragglers: none}, y_scale: log, title: error with equal compute times}
  time: {x: stragglers, y: [time_to_target], by: waiting, labels: {waiting: synchronisation}, y_scale: log, title: time to an error of 0.012}
