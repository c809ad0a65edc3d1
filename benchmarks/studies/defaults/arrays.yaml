# First write the files with: python -m benchmarks.studies.defaults.prepare
name: defaults
description: Accuracy and leak of experiments that name only a file of arrays and a ring, under label skew.
experiment:
  name: defaults
  topology: {generator: ring, arguments: {n: 6}}
  data: {source: npz, file: runs/defaults/mnist.npz, label: y, player: owner, test: {part: test}}
  play: {runner: rounds}
variants:
  arrays:
    mnist: {}
    fashion: {data.file: runs/defaults/fashion.npz}
    x-rays: {data.file: runs/defaults/x-rays.npz}
    speech: {data.file: runs/defaults/speech.npz}
    mixed-units: {data.file: runs/defaults/mixed-units.npz}
    one-hot: {data.file: runs/defaults/one-hot.npz}
    blood-cells: {data.file: runs/defaults/blood-cells.npz}
    office-features: {data.file: runs/defaults/office-features.npz}
vary: {arrays: [mnist, fashion, x-rays, speech, mixed-units, one-hot, blood-cells, office-features]}
seeds: 3
curves: false
measure: [membership]
