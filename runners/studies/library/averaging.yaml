name: averaging
description: Do gossip algorithms reach the mean as fast as their papers say?
claim:
  says: "Averaging on Boyd's graph shrinks the error by 0.7743 per round with Metropolis–Hastings weights, and by 0.7793 with maximum-degree weights. Base-(k+1) graphs are exact after one cycle, as are one-peer exponential graphs of 16 players. Epidemic Learning and pairwise averaging shrink the error by their expected factors."
  source: "Boyd's example of eight nodes for CVX; Takezawa et al., 2023; Ying et al., 2021; De Vos et al., 2023; Boyd, Ghosh, Prabhakar & Shah, 2006"
  expected:
    - {of: consensus_factor, where: {case: Metropolis–Hastings}, near: 0.7743, within: 0.00005}
    - {of: consensus_factor, where: {case: maximum degree}, near: 0.7793, within: 0.00005}
    # The distance is squared, so these bounds stand for an error of 1e-10.
    - {of: consensus_distance, where: {case: Base-2 of 6}, below: 1.0e-20}
    - {of: consensus_distance, where: {case: Base-2 of 25}, below: 1.0e-20}
    - {of: consensus_distance, where: {case: Base-3 of 25}, below: 1.0e-20}
    - {of: consensus_distance, where: {case: one-peer exponential}, below: 1.0e-20}
    # With n = 48 players and s = 7 receivers, these are the square roots of (1 − s / (n − 1)) / (s + 1) for EL-Oracle,
    # and of the bound (1 − (1 − s / (n − 1))ⁿ) / s − 1 / (n − 1) for EL-Local. Set changes.seed to draw other graphs.
    - {of: consensus_factor, where: {case: EL-Oracle}, near: 0.3262}
    - {of: consensus_factor, where: {case: EL-Local}, near: 0.3486}
    # exp(−n (1 − λ₂) / 2) per unit of time, with n = 8 and λ₂ = 6/7.
    - {of: consensus_factor, where: {case: pairwise}, near: 0.5647}
    - {of: consensus_drift, where: {case: pairwise}, below: 1.0e-10}
experiment:
  name: averaging
  topology: {generator: complete, arguments: {n: 8}}
  data: {rows: 10, holdout: 0.0, spread: 16.0}
  model: {family: gaussian, dimension: 64}
  play: {runner: virtual, mode: synchronous, measure: 0, exchange: {kind: d-psgd, options: {rate: 0}}}
variants:
  case:
    Metropolis–Hastings:
      topology: &boyd
        generator: edges
        arguments: {edges: [[0, 1], [0, 4], [1, 2], [1, 3], [1, 6], [1, 7], [2, 3], [2, 6], [3, 7], [4, 5], [4, 6], [5, 6], [6, 7]]}
      alpha: {scheme: local-degree, self_weight: 0}
      play.moves: 40
    maximum degree: {topology: *boyd, alpha: {scheme: max-degree, self_weight: 0}, play.moves: 40}
    Base-2 of 6: {topology.arguments: {n: 6}, changes: {kind: base, degree: 1}, play.moves: 4}
    Base-2 of 25: {topology.arguments: {n: 25}, changes: {kind: base, degree: 1}, play.moves: 9}
    Base-3 of 25: {topology.arguments: {n: 25}, changes: {kind: base, degree: 2}, play.moves: 6}
    one-peer exponential:
      {topology.arguments: {n: 16}, changes: {kind: one-peer-exponential}, alpha: {scheme: equal, self_weight: 0}, play.moves: 4}
    EL-Oracle:
      {topology: {generator: ring, arguments: {n: 48}}, changes: {kind: random-regular, degree: 7}, alpha: {scheme: equal, self_weight: 0}, play.moves: 2}
    EL-Local:
      {topology: {generator: ring, arguments: {n: 48}}, changes: {kind: random-out, degree: 7}, alpha: {scheme: equal, self_weight: 0}, play.moves: 2}
    pairwise:  # In the paper, an exchange takes no time.
      {play.exchange: {kind: pairwise, options: {rate: 0}}, play.mode: asynchronous, network: {compute: {kind: exponential}, read_at: end}, play.moves: 30}
vary:
  case: [Metropolis–Hastings, maximum degree, Base-2 of 6, Base-2 of 25, Base-3 of 25, one-peer exponential, EL-Oracle, EL-Local, pairwise]
seeds: 8
figures:
  rates:
    {kind: curves, x: simulated_time, y: [consensus_distance], by: case, where: {case: [Metropolis–Hastings, maximum degree, pairwise]}, y_scale: log, title: "Boyd's graph, and pairs on a complete graph"}
  exact:
    {kind: curves, x: simulated_time, y: [consensus_distance], by: case, where: {case: [Base-2 of 6, Base-2 of 25, Base-3 of 25, one-peer exponential]}, y_scale: log, title: Exact averaging in one cycle}
