# Needs: --trust benchmarks.studies.hospitals.metrics
name: flamby
# FLamby (at edacf54) reports the accuracies 0.685 for FedAvg and 0.731 for its best federated methods. They train one
# model for all hospitals, and our model was chosen on this split, so a comparison with them is weak evidence.
description: The same hospitals on FLamby's split. The seeds change only the messages.
experiment: heart-disease
set:
  play.measure: 0
  play.measurements: 2
  play.baseline: false
  play.metrics:
    own_accuracy: benchmarks.studies.hospitals.metrics:own_accuracy
    accuracy_variance: benchmarks.studies.hospitals.metrics:accuracy_variance
    logistic_accuracy: benchmarks.studies.hospitals.metrics:logistic_accuracy
vary: {split: [flamby]}
seeds: [0, 1, 2, 3, 4]
curves: false
measure: [players]
objective: max:own_accuracy
