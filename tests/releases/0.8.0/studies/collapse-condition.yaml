name: collapse-condition
description: The graph alone determines which players collapse.
claim:
  says: "The directed graph determines whether a network of models collapses. The condition tested here is ours. A player drifts if and only if it receives data, directly or indirectly, from a group that has no real data and no input from outside. It loses all diversity if and only if no real data reaches it and all its data descends from a single lineage."
  source: "Wu, Zhou & Su, 2026 (arXiv 2605.20151), who ask and answer the question; see topology.collapsing_players for this condition"
  expected:
    - {of: drifting, where: {network: a ring with one owner}, near: 0}
    - {of: uniform, where: {network: a ring with one owner}, near: 0}
    - {of: drifting, where: {network: a pair and a chain from it}, near: 4}
    - {of: uniform, where: {network: a pair and a chain from it}, near: 4}
    - {of: drifting, where: {network: a listener to a pair and to real data}, near: 3}
    - {of: uniform, where: {network: a listener to a pair and to real data}, near: 2}
    - {of: drifting, where: {network: a listener to both of a pair}, near: 3}
    - {of: uniform, where: {network: a listener to both of a pair}, near: 2}
    - {of: drifting, where: {network: a listener to two pairs}, near: 5}
    - {of: uniform, where: {network: a listener to two pairs}, near: 4}
    - {of: drifting, where: {network: a listener to all of three}, near: 4}
    - {of: uniform, where: {network: a listener to all of three}, near: 4}
experiment:
  name: collapse-condition
  topology: {generator: edges, arguments: {edges: [[a, b], [b, a]], directed: true}}
  alpha: {anchored: false, self_weight: 0.0}
  data: {rows: 200, holdout: 0.0, spread: 0.1}
  model: {family: bernoulli, dimension: 200}
  play: {moves: 2000, samples: 100, every: 2000, measure: 0}
variants:
  network:
    a ring with one owner: {topology.arguments: {edges: [[a, b], [b, c], [c, a]], directed: true}, alpha.self_weight: {a: 0.6, default: 0.0}}
    a pair and a chain from it: {topology.arguments: {edges: [[a, b], [b, a], [a, c], [c, d]], directed: true}}
    a listener to a pair and to real data: {topology.arguments: {edges: [[a, b], [b, a], [a, c], [d, c]], directed: true}}
    a listener to both of a pair: {topology.arguments: {edges: [[a, b], [b, a], [a, c], [b, c]], directed: true}}
    a listener to two pairs: {topology.arguments: {edges: [[a, b], [b, a], [c, d], [d, c], [a, e], [c, e]], directed: true}}
    a listener to all of three: {topology.arguments: {edges: [[a, b], [b, a], [b, c], [c, b], [a, c], [c, a], [a, d], [b, d], [c, d]], directed: true}}
vary:
  network: [a ring with one owner, a pair and a chain from it, a listener to a pair and to real data, a listener to both of a pair, a listener to two pairs, a listener to all of three]
seeds: 3
measure: [fates]
figures:
  fates: {kind: scatter, x: drifting_predicted, y: [drifting], by: network, title: drifting players}
