name: figure-3
description: A helper that models digit shapes improves a classifier of PolyMNIST images (paper, figure 3).
claim:
  says: "Real or synthetic pairs of a digit and its shape make the main player more accurate than a plain classifier, on images of each of the five styles."
  source: "Schlesinger & Flach, Game-theoretic distributed learning of generative models, 2025, figure 3; code: github.com/dschles70/flics-2025"
  expected:
    - {of: accuracy_mean, where: {helper: synthetic}, more_than: {helper: classifier}}
    - {of: accuracy_mean, where: {helper: real}, more_than: {helper: synthetic}}
experiment: polymnist
set: {data.test.variables: [c, d, x], data.test_groups: d, play.measure: 0, play.measurements: 2}
vary:
  helper: [classifier, absent, synthetic, real]
seeds: 8
paired: true
measure: [groups]
figures:
  styles: {x: helper, y: [accuracy_group_0, accuracy_group_1, accuracy_group_2, accuracy_group_3, accuracy_group_4], labels: {accuracy_group_0: accuracy on style 0, accuracy_group_1: accuracy on style 1, accuracy_group_2: accuracy on style 2, accuracy_group_3: accuracy on style 3, accuracy_group_4: accuracy on style 4}, title: accuracy on images of each style}
