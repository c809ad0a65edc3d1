recorded:
  niid-bench:
    - 'complete graph, three seeds | {mean(points.bytes()) / 1e6} | {100 * accuracy_mean("fashion", "one-class")} / {100 * accuracy_mean("mnist", "one-class")} | {100 * accuracy_mean("fashion", "two-classes")} / {100 * accuracy_mean("mnist", "two-classes")} | {100 * accuracy_mean("fashion", "dirichlet")} / {100 * accuracy_mean("mnist", "dirichlet")} |'
    - 'largest standard error is {100 * max(errors.accuracy_mean())}'
  mild-skew:
    - 'Fashion-MNIST gives {100 * accuracy_mean()} % with the same {bytes() / 1e6} MB'
  federated-lda:
    - 'It reaches {100 * accuracy_mean("fashion")} % on Fashion-MNIST with {bytes("fashion") / 1e6} MB'
  private-images:
    - 'the game on the complete graph | {100 * accuracy_mean("mnist", "tight")} | {100 * accuracy_mean("fashion", "tight")} | {100 * accuracy_mean("mnist", "loose")} | {100 * accuracy_mean("fashion", "loose")} |'
  cifar10-patches:
    - '| CIFAR-10 | 10 | {100 * accuracy_mean()} | {membership_auc()} |'
  blood-cells-patches:
    - '| blood cells | 8 | {100 * accuracy_mean()} | {membership_auc()} |'
  hundred-players:
    - 'gives {100 * accuracy_mean()} % on Fashion-MNIST, with a membership AUC of {membership_auc()}'
  leak:
    - '| `default` | 1,000 | {bytes("default", 1000) / 1e6} | {100 * accuracy_mean("default", 1000)} | {membership_auc("default", 1000)} |'
    - '| `high` | 1,000 | {bytes("high", 1000) / 1e6} | {100 * accuracy_mean("high", 1000)} | {membership_auc("high", 1000)} |'
    - '| `default` | 6,000 | {bytes("default", 6000) / 1e6} | {100 * accuracy_mean("default", 6000)} | {membership_auc("default", 6000)} |'
    - '| `high` | 6,000 | {bytes("high", 6000) / 1e6} | {100 * accuracy_mean("high", 6000)} | {membership_auc("high", 6000)} |'
timings:
  nashgossip run niid-bench --set model.personal.sample=1: 110 2.0 210 3.1
  nashgossip study benchmarks/studies/images/hundred-players.yaml: 2.5
published:
  Flower's replication of NIID-Bench: 38.0 81.3 81.0 96.9 88.6 99.1
  Dockhorn et al., table 1: 95.3 79.4 98.1 86.2
constants: 0.5 3.73 0.575 4.7
