name: engines
description: Accuracy on Fashion-MNIST on a ring, in synchronous rounds and asynchronously on Ray.
experiment: niid-bench
set: {graph: ring, capacity: high, model.personal.sample: 1, play.measure: 0}
vary:
  play.runner: [rounds, ray]
seeds: 1
curves: false
