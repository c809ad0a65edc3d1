name: golden-ratio
description: What weight should real data have when a model also trains on its own output?
claim:
  says: "A model that trains on new real rows and on equally many of its own rows has the lowest error if the real rows have the weight 0.618, the reciprocal of the golden ratio. Its error is then also 0.618, in units of the noise of one message."
  source: "He, Xu & Cheng, Recursive learning without collapse, 2025, for one model; for networks games.best_real_share"
  expected:
    - {of: noise_in_messages, where: {network: one model}, near: 0.618}
    - {of: noise_in_messages, where: {network: one model}, less_than: {network: "one model, weight 0.45"}}
    - {of: noise_in_messages, where: {network: one model}, less_than: {network: "one model, weight 0.8"}}
    - {of: noise_in_messages, where: {network: pair}, near: 0.618}
    - {of: noise_in_messages, where: {network: star of 9}, near: 0.563}
    - {of: noise_in_messages, where: {network: ring of 9}, near: 0.440}
    - {of: noise_in_messages, where: {network: 4 neighbours of 20}, near: 0.273}
    - {of: noise_in_messages, where: {network: complete of 9}, near: 0.214}
    - {of: noise_in_messages, where: {network: complete of 30}, near: 0.102}
    - {of: noise_in_messages, where: {network: "pair, same rows"}, near: 0.618}
    - {of: noise_in_messages, where: {network: "star of 9, same rows"}, near: 0.579}
    - {of: noise_in_messages, where: {network: "ring of 9, same rows"}, near: 0.486}
    - {of: noise_in_messages, where: {network: "4 neighbours of 20, same rows"}, near: 0.345}
    - {of: noise_in_messages, where: {network: "complete of 9, same rows"}, near: 0.290}
    - {of: noise_in_messages, where: {network: "complete of 30, same rows"}, near: 0.167}
experiment:
  name: golden-ratio
  topology: {generator: complete, arguments: {n: 1}}
  data: {rows: 1000, holdout: 0.0, spread: 0.1, stream: {rows: 20}}
  model: {family: gaussian, dimension: 2000}
  play: {moves: 60, samples: 20, every: 60, measure: 0}
variants:
  network:
    one model: {gossip.echo: 0.382}
    "one model, weight 0.45": {gossip.echo: 0.55}
    "one model, weight 0.8": {gossip.echo: 0.2}
    pair: {topology.arguments: {n: 2}, alpha.self_weight: 0.618}
    star of 9: {topology.generator: star, topology.arguments: {n: 9}, alpha.self_weight: 0.549}
    ring of 9: {topology.generator: ring, topology.arguments: {n: 9}, alpha.self_weight: 0.461}
    4 neighbours of 20: {topology.generator: regular, topology.arguments: {d: 4, n: 20}, topology.seed: 1, alpha.self_weight: 0.312}
    complete of 9: {topology.arguments: {n: 9}, alpha.self_weight: 0.301}
    complete of 30: {topology.arguments: {n: 30}, alpha.self_weight: 0.201}
    "pair, same rows": {topology.arguments: {n: 2}, alpha.self_weight: 0.618, data.stream: {rows: 20, shared: true}}
    "star of 9, same rows": {topology.generator: star, topology.arguments: {n: 9}, alpha.self_weight: 0.561, data.stream: {rows: 20, shared: true}}
    "ring of 9, same rows": {topology.generator: ring, topology.arguments: {n: 9}, alpha.self_weight: 0.473, data.stream: {rows: 20, shared: true}}
    "4 neighbours of 20, same rows": {topology.generator: regular, topology.arguments: {d: 4, n: 20}, topology.seed: 1, alpha.self_weight: 0.301, data.stream: {rows: 20, shared: true}}
    "complete of 9, same rows": {topology.arguments: {n: 9}, alpha.self_weight: 0.286, data.stream: {rows: 20, shared: true}}
    "complete of 30, same rows": {topology.arguments: {n: 30}, alpha.self_weight: 0.167, data.stream: {rows: 20, shared: true}}
vary:
  network: [one model, "one model, weight 0.45", "one model, weight 0.8", pair, star of 9, ring of 9, 4 neighbours of 20, complete of 9, complete of 30, "pair, same rows", "star of 9, same rows", "ring of 9, same rows", "4 neighbours of 20, same rows", "complete of 9, same rows", "complete of 30, same rows"]
seeds: 5
measure: [noise]
figures:
  error: {kind: scatter, x: noise_in_messages_predicted, y: [noise_in_messages], title: error relative to the noise of one message}
