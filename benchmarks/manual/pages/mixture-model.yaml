recorded:
  mnist-leak:
    - 'an AUC of {membership_auc(300)} by default, and {membership_auc(50)} with 50 rows'
  defaults:
    - '| MNIST | {100 * accuracy_mean("mnist")} | … | {membership_auc("mnist")} |'
    - '| Fashion-MNIST | {100 * accuracy_mean("fashion")} | … | {membership_auc("fashion")} |'
    - '| chest X-rays (PneumoniaMNIST) | {100 * accuracy_mean("x-rays")} | … | {membership_auc("x-rays")} |'
    - '| speech spectrograms (FSDD) | {100 * accuracy_mean("speech")} | … | {membership_auc("speech")} |'
    - '| features in mixed units (Multiple Features) | {100 * accuracy_mean("mixed-units")} | … | {membership_auc("mixed-units")} |'
    - '| one-hot Adult | {100 * accuracy_mean("one-hot")} | … | {membership_auc("one-hot")} |'
unrecorded:
  python -m benchmarks.studies.defaults.prepare: 90.0 82.6 94.6 98.3 99.0 79.5
constants: 0.6 10 25.5 30 64.5
