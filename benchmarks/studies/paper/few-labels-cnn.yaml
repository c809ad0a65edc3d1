name: few-labels-cnn
description: The learning rate and weight decay of the personal CNN in the experiment fashion, chosen on validation rows.
experiment: fashion
set: {scored: validation, model.personal.sample: 1, play.workers: 1, play.measurements: 2}
vary:
  images: ["10", "100", "500"]
  method: [cooperative-mixture, local-cnn]
  model.personal.options.rate: [0.003, 0.01]
  model.personal.options.weight_decay: [0.05, 0.5]
seeds: [10]
curves: false
