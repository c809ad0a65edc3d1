name: few-labels
description: The paper's figure 2 with a mixture as the generator and a personal CNN, against the same CNN trained alone.
experiment: fashion
set: {model.personal.sample: 1, play.workers: 1, play.measurements: 2}
vary:
  images: ["10", "50", "100", "500"]
  method: [cooperative-mixture, local-cnn]
seeds: 2
curves: false
figures:
  accuracy: {x: images, y: [accuracy_mean], by: method, labels: {images: labelled images per class}, x_scale: log}
