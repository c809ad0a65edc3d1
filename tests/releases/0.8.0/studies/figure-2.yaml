name: figure-2
description: Four players of different sizes classify Fashion-MNIST from few labels, alone and together (paper, figure 2).
claim:
  says: "Cooperative learning classifies clothes more accurately than learning alone and than distillation, especially with few images."
  source: "Schlesinger & Flach, Game-theoretic distributed learning of generative models, 2025, figure 2; code: github.com/dschles70/flics-2025"
  expected:
    - {of: accuracy_mean, where: {images: "10", method: cooperative}, more_than: {method: discriminative}}
    - {of: accuracy_mean, where: {images: "10", method: cooperative}, more_than: {method: distillation}}
    - {of: accuracy_mean, where: {images: "10", method: cooperative}, more_than: {method: symmetric}}
    - {of: accuracy_mean, where: {images: "10", method: cooperative-mixture}, more_than: {method: local-cnn}}
    - {of: accuracy_mean, where: {images: "50", method: cooperative-mixture}, more_than: {method: local-cnn}}
experiment: fashion
set: {play.workers: 1, play.measurements: 2, play.measure: 0}
vary:
  images: ["10", "50", "100", "500"]
  method: [cooperative, distillation, symmetric, discriminative, optimal, cooperative-mixture, local-cnn]
seeds: 1
measure: {players: {single: true}}
figures:
  mean: {x: images, y: [accuracy_mean], by: method, labels: {images: labelled images per class}, x_scale: log, title: mean of the scored players}
  player-0: {x: images, y: [accuracy_0], by: method, labels: {images: labelled images per class}, x_scale: log, title: the smallest player}
  player-1: {x: images, y: [accuracy_1], by: method, labels: {images: labelled images per class}, x_scale: log, title: the second player}
  player-2: {x: images, y: [accuracy_2], by: method, labels: {images: labelled images per class}, x_scale: log, title: the third player}
  player-3: {x: images, y: [accuracy_3], by: method, labels: {images: labelled images per class}, x_scale: log, title: the largest player}
