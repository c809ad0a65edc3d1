name: split-digits
description: Two players with five digits each learn to generate all ten.
claim:
  says: "Two players with five digits each come to generate all ten digits if they learn from each other's images, and only their own if they do not."
  source: "Schlesinger & Flach, Game-theoretic distributed learning of generative models, 2025, experiment A"
  expected:
    - {of: mean_classes, where: {alpha.self_weight: 1.0}, below: 7}
    - {of: mean_classes, where: {alpha.self_weight: 0.5}, above: 9}
    - {of: mean_total_variation, where: {alpha.self_weight: 0.5}, below: 0.1}
experiment: digits-hvae
set: {play.runner: rounds, play.workers: 1}
vary:
  alpha.self_weight: [0.5, 1.0]
seeds: 3
measure: [players]
figures:
  classes: {x: alpha.self_weight, y: [mean_classes], title: classes with typical samples}
