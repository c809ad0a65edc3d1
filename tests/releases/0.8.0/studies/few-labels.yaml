name: few-labels
description: With few labelled images, cooperating players classify Fashion-MNIST better than players that train alone.
claim:
  says: "With few labelled images, cooperative learning is more accurate than learning alone and than distillation."
  source: "Schlesinger & Flach, Game-theoretic distributed learning of generative models, 2025, experiment B"
  expected:
    - {of: accuracy_mean, where: {method: cooperative}, more_than: {method: distillation}}
    - {of: accuracy_mean, where: {method: cooperative}, more_than: {method: symmetric}}
    - {of: accuracy_mean, where: {method: cooperative}, more_than: {method: discriminative}}
experiment: fashion
set: {images: 10, play.workers: 1, play.measurements: 2, play.measure: 0}
vary:
  method: [cooperative, distillation, symmetric, discriminative]
seeds: 3
figures:
  accuracy: {kind: dots, x: method, y: [accuracy_mean], title: accuracy on test images}
