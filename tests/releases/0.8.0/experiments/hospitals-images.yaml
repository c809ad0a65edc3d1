name: hospitals-images
description: Six hospitals classify organs from three views (needs MedMNIST).
# Download organamnist.npz, organcmnist.npz and organsmnist.npz from medmnist.com into $NASHGOSSIP_DATA.
# The quality on these files has not been measured.
topology: {generator: ring, arguments: {n: 6}}
alpha: {self_weight: 0.3}
data:
  source: medmnist
  options: {part: train}
  test: {part: test}
  players:  # Neighbours on the ring have the same view, or share only the label.
    "0": {file: organamnist.npz, image: axial}
    "1": {file: organamnist.npz, image: axial}
    "2": {file: organcmnist.npz, image: coronal}
    "3": {file: organcmnist.npz, image: coronal}
    "4": {file: organsmnist.npz, image: sagittal}
    "5": {file: organsmnist.npz, image: sagittal}
  split: {kind: few, options: {rows_per_class: 20}}
  holdout: 0.0
model:
  kind: hvae
  options:
    label: true
    class_prior: learned
    publish_latents: false
    latents: {z0: 8, z1: 24}
    networks: {width: 128}
    batch: 100
    steps: 20
    rate: 0.002
    decay: 1000.0
    corruption: 0.01
play: {runner: rounds, workers: 2, moves: 50, samples: 500, measure: 500, measurements: 6}
variants:
  method:
    listening: {}
    alone: {alpha.self_weight: 1.0}
    pooled: {alpha.self_weight: 1.0, data.pool: true}
