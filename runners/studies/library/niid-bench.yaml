name: niid-bench
description: Does exchanging generated images beat published federated learning under label skew (NIID-Bench)?
claim:
  says: "A CNN that learns from generated images is more accurate than the best published result of FedAvg, FedProx, SCAFFOLD and FedNova."
  source: "Benchmark: Li, Diao, Chen & He, arXiv 2102.02079. Published accuracies: Flower's replication, github.com/adap/flower, baselines/niid_bench"
  expected:
    - {of: accuracy_mean, where: {graph: complete, dataset: fashion, split: one-class}, above: 0.380}
    - {of: accuracy_mean, where: {graph: complete, dataset: fashion, split: two-classes}, above: 0.810}
    - {of: accuracy_mean, where: {graph: complete, dataset: fashion, split: dirichlet}, above: 0.886}
    - {of: accuracy_mean, where: {graph: complete, dataset: mnist, split: one-class}, above: 0.813}
    - {of: accuracy_mean, where: {graph: complete, dataset: mnist, split: two-classes}, above: 0.969}
    - {of: accuracy_mean, where: {graph: complete, dataset: mnist, split: dirichlet}, above: 0.991}
    - {of: accuracy_mean, where: {graph: ring, dataset: fashion, split: one-class}, above: 0.380}
    - {of: accuracy_mean, where: {graph: ring, dataset: fashion, split: two-classes}, above: 0.810}
    - {of: accuracy_mean, where: {graph: ring, dataset: fashion, split: dirichlet}, above: 0.886}
    - {of: accuracy_mean, where: {graph: ring, dataset: mnist, split: one-class}, above: 0.813}
    - {of: accuracy_mean, where: {graph: ring, dataset: mnist, split: two-classes}, above: 0.969}
    - {of: accuracy_mean, where: {graph: ring, dataset: mnist, split: dirichlet}, above: 0.991}
experiment: niid-bench
set:
  capacity: high
  model.release: public  # The published methods do not protect their rows either.
  model.personal.sample: 1  # One random player is scored in each trial.
  play.measure: 0
vary:
  graph: [complete, ring]
  dataset: [fashion, mnist]
  split: [one-class, two-classes, dirichlet]
seeds: 3
curves: false
figures:
  fashion: {kind: dots, x: split, y: [accuracy_mean], by: graph, where: {dataset: fashion}, title: Fashion-MNIST}
  mnist: {kind: dots, x: split, y: [accuracy_mean], by: graph, where: {dataset: mnist}, title: MNIST}
