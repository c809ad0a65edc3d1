# These commands draw docs/pictures/story.gif, in ten CPU minutes:
#   nashgossip run niid-bench --set split=one-class --set capacity=high --set data.train_rows=2000 --set 'model.personal={}' \
#       --set 'topology={generator: small_world, arguments: {n: 10, k: 4, p: 0.2}, seed: 1}' --set gossip.every=1 \
#       --set 'play={runner: rounds, moves: 5, samples: 2000, measure: 500, measurements: 6}' --out runs/spread
#   nashgossip report runs/spread --animate
tables:
  niid-bench:
    record: niid-bench
    text: |
      | | MB | one class each | two classes each | Dirichlet(0.5) |
      |---|---|---|---|---|
      | published | 178 (FedAvg) | 38.0 / 81.3 | 81.0 / 96.9 | 88.6 / 99.1 |
      | game | {mean(points.bytes()) / 1e6:.0} | {100 * accuracy_mean("fashion", "one-class"):.1} / {100 * accuracy_mean("mnist", "one-class"):.1} | {100 * accuracy_mean("fashion", "two-classes"):.1} / {100 * accuracy_mean("mnist", "two-classes"):.1} | {100 * accuracy_mean("fashion", "dirichlet"):.1} / {100 * accuracy_mean("mnist", "dirichlet"):.1} |
  leak:
    record: leak
    text: |
      | rows per player | generator | accuracy | leak | members found, % | measured ÷ predicted rate |
      |---|---|---|---|---|---|
      | 150 | default | {100 * accuracy_mean(150, False):.1±} | {membership_auc(150, False):.2} | {100 * members_found(150, False):.0} | {rate_ratio(150, False):.2} |
      | 150 | `faithful` | {100 * accuracy_mean(150, True):.1±} | {membership_auc(150, True):.2} | {100 * members_found(150, True):.0} | {rate_ratio(150, True):.2} |
      | 1,000 | default | {100 * accuracy_mean(1000, False):.1±} | {membership_auc(1000, False):.2} | {100 * members_found(1000, False):.0} | {rate_ratio(1000, False):.2} |
      | 1,000 | `faithful` | {100 * accuracy_mean(1000, True):.1±} | {membership_auc(1000, True):.2} | {100 * members_found(1000, True):.0} | {rate_ratio(1000, True):.2} |
  flow-matching:
    record: flow-matching
    text: |
      | data | generator | accuracy | distance (MMD) | predicted | leak | CPU seconds |
      |---|---|---|---|---|---|---|
      | MNIST | mixture | {100 * points.accuracy("mnist", "default"):.1} | {points.distance("mnist", "default"):.3} | {points.predicted("mnist", "default"):.3} | {points.leak("mnist", "default"):.2} | {points.cpu_seconds("mnist", "default"):.0} |
      | MNIST | flow matching | {100 * points.accuracy("mnist", "flow-matching"):.1} | {points.distance("mnist", "flow-matching"):.3} | {points.predicted("mnist", "flow-matching"):.3} | {points.leak("mnist", "flow-matching"):.2} | {points.cpu_seconds("mnist", "flow-matching"):.0} |
      | Fashion-MNIST | mixture | {100 * points.accuracy("fashion-mnist", "default"):.1} | {points.distance("fashion-mnist", "default"):.3} | {points.predicted("fashion-mnist", "default"):.3} | {points.leak("fashion-mnist", "default"):.2} | {points.cpu_seconds("fashion-mnist", "default"):.0} |
      | Fashion-MNIST | flow matching | {100 * points.accuracy("fashion-mnist", "flow-matching"):.1} | {points.distance("fashion-mnist", "flow-matching"):.3} | {points.predicted("fashion-mnist", "flow-matching"):.3} | {points.leak("fashion-mnist", "flow-matching"):.2} | {points.cpu_seconds("fashion-mnist", "flow-matching"):.0} |
  private-images:
    record: private-images
    text: |
      | ε | game, MNIST | DPDM, MNIST | game, Fashion-MNIST | DPDM, Fashion-MNIST |
      |---|---|---|---|---|
      | 1 | {100 * accuracy_mean("mnist", "tight"):.1±} | 95.3 | {100 * accuracy_mean("fashion", "tight"):.1±} | 79.4 |
      | 10 | {100 * accuracy_mean("mnist", "loose"):.1±} | 98.1 | {100 * accuracy_mean("fashion", "loose"):.1±} | 86.2 |
  x-rays:
    record: x-rays
    text: |
      | method | ε | mean AUC | worst hospital | leak | MB |
      |---|---|---|---|---|---|
      | alone | | {auc_mean("alone"):.3±} | {min([auc_0("alone"), auc_1("alone"), auc_2("alone"), auc_3("alone"), auc_4("alone"), auc_5("alone")], axis=0):.3±} | | |
      | alone, logistic regression | | {x-rays-logistic: auc_mean():.3±} | {x-rays-logistic: min([auc_0(), auc_1(), auc_2(), auc_3(), auc_4(), auc_5()], axis=0):.3±} | | |
      | game | | {auc_mean("game", "none"):.3±} | {min([auc_0("game", "none"), auc_1("game", "none"), auc_2("game", "none"), auc_3("game", "none"), auc_4("game", "none"), auc_5("game", "none")], axis=0):.3±} | {membership_auc("game", "none"):.2} | {bytes("game", "none") / 1e6:.1} |
      | federated LDA | | {auc_mean("lda"):.3±} | the same | | {bytes("lda") / 1e6:.1} |
      | FedAvg | | {auc_mean("fedavg"):.3±} | the same | | {bytes("fedavg") / 1e6:.1} |
      | pooled | | {auc_mean("pooled"):.3±} | {min([auc_0("pooled"), auc_1("pooled"), auc_2("pooled"), auc_3("pooled"), auc_4("pooled"), auc_5("pooled")], axis=0):.3±} | | |
      | game | 4 | {auc_mean("game", "4"):.3±} | {min([auc_0("game", "4"), auc_1("game", "4"), auc_2("game", "4"), auc_3("game", "4"), auc_4("game", "4"), auc_5("game", "4")], axis=0):.3±} | {membership_auc("game", "4"):.2} | {bytes("game", "4") / 1e6:.1} |
      | FedAvg with DP-SGD, logistic regression | 4 | {x-rays-dp-sgd: auc_mean(4):.3±} | the same | | {x-rays-dp-sgd: bytes(4) / 1e6:.1} |
  modalities:
    record: six-views
    text: |
      | task | alone | game | pooled |
      |---|---|---|---|
      | speech | {speech: 100 * accuracy_ear("matched", "alone"):.1} | {speech: 100 * accuracy_ear("matched", "game"):.1±} | {speech: 100 * accuracy_ear("matched", "pooled"):.1±} |
      | speech, shuffled pairs (control) | {speech: 100 * accuracy_ear("shuffled", "alone"):.1} | {speech: 100 * accuracy_ear("shuffled", "game"):.1±} | {speech: 100 * accuracy_ear("shuffled", "pooled"):.1±} |
      | speech of an unheard speaker | {new-speaker: 100 * points.accuracy_ear("alone"):.1} | {new-speaker: 100 * points.accuracy_ear("game"):.1±} | {new-speaker: 100 * points.accuracy_ear("pooled"):.1±} |
      | contours of digits | {100 * accuracy_min("path", "alone"):.1} | {100 * accuracy_min("path", "game"):.1±} | {100 * accuracy_min("path", "pooled"):.1±} |
      | ring of eight with different views, three labelled digits per class | {100 * accuracy_mean("ring", "alone"):.1±} | {100 * accuracy_mean("ring", "game"):.1±} | {100 * accuracy_mean("ring", "pooled"):.1±} |
      | ring of eight languages, two of seven topics each | {eight-languages: 100 * accuracy_mean("alone"):.1±} | {eight-languages: 100 * accuracy_mean("game"):.1±} | {eight-languages: 100 * accuracy_mean("pooled"):.1±} |
figures:
  defaults:
    - '{100 * accuracy_mean("fashion"):.1} against {defaults-linear: accuracy("fashion"):.1}'
    - '{100 * accuracy_mean("office-features"):.1} against {defaults-linear: accuracy("office-features"):.1}'
    - 'leak from {membership_auc("one-hot"):.2}, otherwise {membership_auc("mnist"):.2} to {max(points.membership_auc()):.2}'
  x-rays-dp-sgd:
    - 'at ε = 1 {auc_mean(1):.3}'
  x-rays:
    - 'at ε = 1 {auc_mean("game", "1"):.3}'
  defaults-asynchronous:
    - '{100 * accuracy_mean("fashion"):.1} % and {100 * accuracy_mean("office-features"):.1} %'
  blood-cells-patches:
    - '{100 * accuracy_mean():.1} % with a leak of {membership_auc():.2}'
  cifar10-patches:
    - '{100 * accuracy_mean():.1} % with a leak of {membership_auc():.2}'
  niid-bench:
    - 'largest standard error {100 * max(errors.accuracy_mean()):.1}'
  federated-lda:
    - '{100 * accuracy_mean("fashion"):.1} % with {bytes("fashion") / 1e6:.0} MB'
  mild-skew:
    - '{100 * accuracy_mean():.1±} %'
  blood-cells:
    - 'smallest {100 * accuracy_cellavision("alone"):.1}, {100 * accuracy_cellavision("fixed"):.1±} and {100 * accuracy_cellavision("lda"):.1±}'
    - 'largest {100 * accuracy_barcelona("alone"):.1}, {100 * accuracy_barcelona("fixed"):.1} and {100 * accuracy_barcelona("learned"):.1}'
    - 'BCCD changes by {100 * (accuracy_bccd("learned") - accuracy_bccd("alone")):.1±}'
  federated-em:
    - '{100 * accuracy_ear():.1±} %'
published:
  Flower's replication of NIID-Bench: 38.0 81.3 81.0 96.9 88.6 99.1
  Dockhorn et al., table 1: 95.3 79.4 98.1 86.2
  Moleri et al., abstract: 90.6
  andreamoleri/FederatedFactory at f0adfa6, analysis_results/poe_summary_report.csv: 81.5
constants: 1 0.5 4.0
further_records: [hundred-players, mnist-leak, neural-images, blood-cells-logistic, modalities-from-python]
