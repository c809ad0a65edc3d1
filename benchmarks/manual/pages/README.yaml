recorded:
  niid-bench:
    - '#accuracy) | {100 * accuracy_mean("fashion", "one-class")}'
  mild-skew:
    - 'mild label skew ({100 * accuracy_mean()}'
  speech:
    - '#results) | {100 * accuracy_ear("matched", "game")}'
  federated-lda:
    - '#accuracy) | … | {100 * accuracy_mean("fashion")} % for federated'
  federated-em:
    - '#results) | … | {100 * accuracy_ear()} % for federated'
  private-images:
    - '#private-images) | {100 * accuracy_mean("fashion", "tight")}'
    - 'at ε = 10 ({100 * accuracy_mean("fashion", "loose")}'
published:
  Flower's replication of NIID-Bench: 88.6
  Dockhorn et al., table 1: 79.4 86.2
constants: 3.11 2.7 0.2 2.0
