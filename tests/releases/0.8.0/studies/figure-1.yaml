name: figure-1
description: Two players with five MNIST digits each, at self-weights from 0.1 to 1 (paper, figure 1).
claim:
  says: "A player that trains alone generates its own digits best and the other player's digits worst. The less weight it gives to its own images, the closer its samples come to the other player's digits."
  source: "Schlesinger & Flach, Game-theoretic distributed learning of generative models, 2025, figure 1; code: github.com/dschles70/flics-2025"
  expected:
    - {of: mean_frechet_own, where: {own weight: "1.0"}, less_than: {own weight: "0.1"}}
    - {of: mean_frechet_other, where: {own weight: "0.5"}, less_than: {own weight: "1.0"}}
    - {of: mean_frechet_other, where: {own weight: "0.1"}, less_than: {own weight: "1.0"}}
    - {of: mean_frechet_all, where: {own weight: everything}, less_than: {own weight: "1.0"}}
experiment: mnist-split
variants:
  own weight:
    "0.1": {alpha.self_weight: 0.1}
    "0.2": {alpha.self_weight: 0.2}
    "0.3": {alpha.self_weight: 0.3}
    "0.4": {alpha.self_weight: 0.4}
    "0.5": {alpha.self_weight: 0.5}
    "0.6": {alpha.self_weight: 0.6}
    "0.7": {alpha.self_weight: 0.7}
    "0.8": {alpha.self_weight: 0.8}
    "0.9": {alpha.self_weight: 0.9}
    "1.0": {alpha.self_weight: 1.0}
    everything: {topology.arguments: {n: 1}, alpha.self_weight: 1.0, data.split: {kind: whole}}
set: {play.runner: rounds, play.workers: 1, play.every: 10, play.measurements: 2, play.regret_steps: 0}
vary:
  own weight: ["0.1", "0.2", "0.3", "0.4", "0.5", "0.6", "0.7", "0.8", "0.9", "1.0", everything]
seeds: 1
measure: [players]
figures:
  distances: {x: own weight, y: [mean_frechet_own, mean_frechet_other, mean_frechet_all], labels: {own weight: self-weight α (weight of own data)}, title: Fréchet distance to real digits}
