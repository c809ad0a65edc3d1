name: tutorial
description: The three settings of the tutorial's ring.
experiment: ring
variants:
  setting:
    default: {}
    low-weight: {alpha.self_weight: 0.1}
    late: {play.runner: virtual, network.compute.kind: exponential, network.latency.mean: 0.5}
vary: {setting: [default, low-weight, late]}
seeds: 5
