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
      | 150 | default | {100 * accuracy_mean(150, "protected"):.1±} | {membership_auc(150, "protected"):.2} | {100 * members_found(150, "protected"):.0} | {rate_ratio(150, "protected"):.2} |
      | 150 | `public` | {100 * accuracy_mean(150, "public"):.1±} | {membership_auc(150, "public"):.2} | {100 * members_found(150, "public"):.0} | {rate_ratio(150, "public"):.2} |
      | 1,000 | default | {100 * accuracy_mean(1000, "protected"):.1±} | {membership_auc(1000, "protected"):.2} | {100 * members_found(1000, "protected"):.0} | {rate_ratio(1000, "protected"):.2} |
      | 1,000 | `public` | {100 * accuracy_mean(1000, "public"):.1±} | {membership_auc(1000, "public"):.2} | {100 * members_found(1000, "public"):.0} | {rate_ratio(1000, "public"):.2} |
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
  x-rays-dp-sgd:
    - 'at ε = 4 {auc_mean(4):.3}'
  x-rays:
    - 'alone {auc_mean("alone"):.3}, game {auc_mean("game", "none"):.3}, FedAvg {auc_mean("fedavg"):.3}, leak {membership_auc("game", "none"):.2}'
    - 'at ε = 4 {auc_mean("game", "4"):.3}, leak {membership_auc("game", "4"):.2}'
  cifar10-patches:
    - '{100 * accuracy_mean():.1} % with a leak of {membership_auc():.2}'
  niid-bench:
    - 'largest standard error {100 * max(errors.accuracy_mean()):.1}'
  federated-lda:
    - '{100 * accuracy_mean("fashion"):.1} % with {bytes("fashion") / 1e6:.0} MB'
  speech-default:
    - '{100 * accuracy_ear():.1±} %'
  six-views-default:
    - '{100 * accuracy_min():.1±} %'
  niid-default:
    - '{100 * accuracy_mean():.1±} %'
  federated-em:
    - '{100 * accuracy_ear():.1±} %'
published:
  Flower's replication of NIID-Bench: 38.0 81.3 81.0 96.9 88.6 99.1
  Moleri et al., abstract: 90.6
constants: 1 0.5 4.0 0.11
