description: Is a failure reported in honest games with defences, learned weights or changing graphs?
experiment:
  name: honest
  topology: {generator: ring, arguments: {n: 6}}
  data: {rows: 50}
  model: {family: gaussian, dimension: 3, start: reference}
  network: {latency: 0.2}
  play: {runner: virtual, moves: 60, samples: 40, measure: 0, baseline: false}
variants:
  weighting:
    fixed: {}
    clip: {defence.clip: 0.1}
    screen: {defence: {screen: {}, rows: 20}}
    trust: {defence: {trust: {}, rows: 20}}
    learned: {alpha.rule: learned}
  graph:
    static: {}
    matching: {changes.kind: random-matching}
    exponential: {changes.kind: one-peer-exponential}
    rewiring: {changes: {kind: rewiring, fraction: 0.5, every: 7}}
    failing edges: {changes: {kind: failing-edges, failure_rate: 0.02, repair_rate: 0.2}}
    membership: {changes: {kind: membership, events: [[4, "4", leave], [10, "4", join]]}}
  schedule:
    rounds: {play.mode: synchronous}
    asynchronous: {network.compute: &random {kind: lognormal, sigma: 0.4}}
    loss: {network.compute: *random, network.loss: 0.2}
    churn: {network.compute: *random, network.churn: {up: 8, down: 1}}
  policy:
    push: {}
    pull: {gossip.style: pull}
    window: {gossip.memory: 3}
    stratified: {gossip.sampling: stratified}
mode: sample
trials: 100
vary:
  weighting: [fixed, clip, screen, trust, learned]
  graph: [static, matching, exponential, rewiring, failing edges, membership]
  schedule: [rounds, asynchronous, loss, churn]
  policy: [push, pull, window, stratified]
  data.spread: [0.1, 0.5, 2.0, 8.0]
seeds: 1  # Each of the random games has its own seed.
curves: false
measure: ["benchmarks.studies.theory.metrics:alarms"]
