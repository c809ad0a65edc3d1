name: equilibrium
description: Players reach the same equilibrium from any initialisation.
claim:
  says: "The game of exponential families has a unique Nash equilibrium, and players that learn in turn reach it from any initialisation."
  source: "Schlesinger & Flach, Game-theoretic distributed learning of generative models, 2025"
  expected:
    - {of: mean_error_ratio, where: {model.start: data}, above: 0.9}
    - {of: mean_error_ratio, where: {model.start: data}, below: 1.1}
    - {of: mean_error_ratio, where: {model.start: reference}, above: 0.9}
    - {of: mean_error_ratio, where: {model.start: reference}, below: 1.1}
experiment: ring
vary:
  model.start: [data, reference]
seeds: 5
measure: [players]
figures:
  distance: {x: model.start, y: [equilibrium_error_rms, predicted_noise_floor_rms], title: distance to the equilibrium}
