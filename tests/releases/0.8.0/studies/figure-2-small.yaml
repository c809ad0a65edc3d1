name: figure-2-small
description: Figure 2 of the paper with mixtures and small perceptrons, beside pooled real images.
claim:
  says: "Cooperative learning classifies clothes more accurately than learning alone and than distillation, especially with few images."
  source: "Schlesinger & Flach, Game-theoretic distributed learning of generative models, 2025, figure 2; code: github.com/dschles70/flics-2025"
  expected:
    - {of: accuracy_mean, where: {images: "10", method: cooperative}, more_than: {method: discriminative}}
    - {of: accuracy_mean, where: {images: "10", method: cooperative}, more_than: {method: distillation}}
    - {of: accuracy_mean, where: {images: "10", method: cooperative}, more_than: {method: symmetric}}
    - {of: accuracy_mean, where: {images: "50", method: cooperative}, more_than: {method: discriminative}}
experiment: fashion
set: {scale: small, play.workers: 1, play.measurements: 2, play.measure: 0}
vary:
  images: ["10", "50", "100", "500"]
  method: [cooperative, distillation, symmetric, discriminative, pooled]
seeds: 3
paired: true
measure: {players: {single: true}}
figures:
  mean: {x: images, y: [accuracy_mean], by: method, labels: {images: labelled images per class}, x_scale: log, title: mean of the four players}
  player-0: {x: images, y: [accuracy_0], by: method, labels: {accuracy_0: test accuracy, images: labelled images per class}, x_scale: log, title: the smallest player}
  player-1: {x: images, y: [accuracy_1], by: method, labels: {accuracy_1: test accuracy, images: labelled images per class}, x_scale: log, title: the second player}
  player-2: {x: images, y: [accuracy_2], by: method, labels: {accuracy_2: test accuracy, images: labelled images per class}, x_scale: log, title: the third player}
  player-3: {x: images, y: [accuracy_3], by: method, labels: {accuracy_3: test accuracy, images: labelled images per class}, x_scale: log, title: the largest player}
