tables:
  figure-1:
    record: figure-1-small
    text: |
      | model | distance at α = 0.5 | predicted | digits | distance at α = 0.2 | predicted | digits |
      |---|---|---|---|---|---|---|
      | mixture | {mean_frechet_all("mixture", "0.5"):.0±} | {mean_predicted_frechet_all("mixture", "0.5"):.0} | {mean_classes("mixture", "0.5"):.1} | {mean_frechet_all("mixture", "0.2"):.0±} | {mean_predicted_frechet_all("mixture", "0.2"):.0} | {mean_classes("mixture", "0.2"):.1} |
      | flow matching | {figure-1-flow-matching: mean_frechet_all("0.5"):.0±} | {figure-1-flow-matching: mean_predicted_frechet_all("0.5"):.0} | {figure-1-flow-matching: mean_classes("0.5"):.1} | {figure-1-flow-matching: mean_frechet_all("0.2"):.0±} | {figure-1-flow-matching: mean_predicted_frechet_all("0.2"):.0} | {figure-1-flow-matching: mean_classes("0.2"):.1} |
      | HVAE | {mean_frechet_all("hvae", "0.5"):.0±} | {mean_predicted_frechet_all("hvae", "0.5"):.0} | {mean_classes("hvae", "0.5"):.1} | {mean_frechet_all("hvae", "0.2"):.0±} | {mean_predicted_frechet_all("hvae", "0.2"):.0} | {mean_classes("hvae", "0.2"):.1} |
  figure-2:
    record: figure-2-small
    text: |
      | images per class | `cooperative` | `distillation` | `symmetric` | `discriminative` | `pooled` | lead |
      |---|---|---|---|---|---|---|
      | 10 | {100 * accuracy_mean("10", "cooperative"):.1±} | {100 * accuracy_mean("10", "distillation"):.1±} | {100 * accuracy_mean("10", "symmetric"):.1±} | {100 * accuracy_mean("10", "discriminative"):.1±} | {100 * accuracy_mean("10", "pooled"):.1±} | {100 * (accuracy_mean("10", "cooperative") - accuracy_mean("10", "distillation")):.1±} |
      | 50 | {100 * accuracy_mean("50", "cooperative"):.1±} | {100 * accuracy_mean("50", "distillation"):.1±} | {100 * accuracy_mean("50", "symmetric"):.1±} | {100 * accuracy_mean("50", "discriminative"):.1±} | {100 * accuracy_mean("50", "pooled"):.1±} | {100 * (accuracy_mean("50", "cooperative") - accuracy_mean("50", "distillation")):.1±} |
      | 100 | {100 * accuracy_mean("100", "cooperative"):.1±} | {100 * accuracy_mean("100", "distillation"):.1±} | {100 * accuracy_mean("100", "symmetric"):.1±} | {100 * accuracy_mean("100", "discriminative"):.1±} | {100 * accuracy_mean("100", "pooled"):.1±} | {100 * (accuracy_mean("100", "cooperative") - accuracy_mean("100", "distillation")):.1±} |
      | 500 | {100 * accuracy_mean("500", "cooperative"):.1±} | {100 * accuracy_mean("500", "distillation"):.1±} | {100 * accuracy_mean("500", "symmetric"):.1±} | {100 * accuracy_mean("500", "discriminative"):.1±} | {100 * accuracy_mean("500", "pooled"):.1±} | {100 * (accuracy_mean("500", "cooperative") - accuracy_mean("500", "discriminative")):.1±} |
  figure-2-cnn:
    record: figure-2-cnn
    text: |
      | images per class | CNN alone | CNN in the game | paired gain (95 % interval) |
      |---|---|---|---|
      | 50 | {100 * accuracy_mean("50", "local-cnn"):.1±} | {100 * accuracy_mean("50", "cooperative-flow-matching"):.1±} | {100 * (accuracy_mean("50", "cooperative-flow-matching") - accuracy_mean("50", "local-cnn")):.1} ({100 * paired_low(accuracy_mean("50", "cooperative-flow-matching"), accuracy_mean("50", "local-cnn")):.1} to {100 * paired_high(accuracy_mean("50", "cooperative-flow-matching"), accuracy_mean("50", "local-cnn")):.1}) |
      | 500 | {100 * accuracy_mean("500", "local-cnn"):.1±} | {100 * accuracy_mean("500", "cooperative-flow-matching"):.1±} | {100 * (accuracy_mean("500", "cooperative-flow-matching") - accuracy_mean("500", "local-cnn")):.1} ({100 * paired_low(accuracy_mean("500", "cooperative-flow-matching"), accuracy_mean("500", "local-cnn")):.1} to {100 * paired_high(accuracy_mean("500", "cooperative-flow-matching"), accuracy_mean("500", "local-cnn")):.1}) |
  figure-3:
    record: figure-3
    text: |
      | method | test accuracy in % | paired gain (95 % interval) |
      |---|---|---|
      | plain classifier | {100 * accuracy_mean("classifier"):.1±} | |
      | no helper | {100 * accuracy_mean("absent"):.1±} | {100 * (accuracy_mean("absent") - accuracy_mean("classifier")):.1} ({100 * paired_low(accuracy_mean("absent"), accuracy_mean("classifier")):.1} to {100 * paired_high(accuracy_mean("absent"), accuracy_mean("classifier")):.1}) |
      | synthetic pairs from a VAE | {100 * accuracy_mean("synthetic"):.1±} | {100 * (accuracy_mean("synthetic") - accuracy_mean("classifier")):.1} ({100 * paired_low(accuracy_mean("synthetic"), accuracy_mean("classifier")):.1} to {100 * paired_high(accuracy_mean("synthetic"), accuracy_mean("classifier")):.1}) |
      | real pairs | {100 * accuracy_mean("real"):.1±} | {100 * (accuracy_mean("real") - accuracy_mean("classifier")):.1} ({100 * paired_low(accuracy_mean("real"), accuracy_mean("classifier")):.1} to {100 * paired_high(accuracy_mean("real"), accuracy_mean("classifier")):.1}) |
figures:
  steps-per-move:
    - '{bytes("1", "rounds") / 1e6:.0} MB, utility {100 * utility("1", "rounds"):.1±}'
    - '{bytes("375", "rounds") / 1e6:.0} MB, utility {100 * utility("375", "rounds"):.1±}'
    - 'Fréchet distance {mean_frechet_all("10", "rounds"):.0±} and {mean_frechet_all("10", "latency 200"):.0±}'
    - 'Fréchet distance {mean_frechet_all("375", "rounds"):.0±} and {mean_frechet_all("375", "latency 200"):.0±}'
  figure-2-leak:
    - an AUC of {membership_auc("10"):.2} with 10 images per class, and {membership_auc("100"):.2} with 100
  figure-3:
    - recognises {100 * mean_legible("real"):.0} % of the images completed from real pairs, and {100 * mean_legible_real("real"):.0} %
  figure-3-fast:
    - 'blur the digits: {100 * mean_legible():.0} % are recognised'
constants: 0.2 0.5 95
further_records: [figure-2-tuning, polymnist-tuning]
