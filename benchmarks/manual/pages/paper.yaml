tables:
  figure-1:
    record: figure-1-small
    text: |
      | model | distance at α = 0.5 | predicted | digits | distance at α = 0.2 | predicted | digits |
      |---|---|---|---|---|---|---|
      | mixture | {mean_frechet_all("mixture", "0.5"):.0±} | {mean_predicted_frechet_all("mixture", "0.5"):.0} | {mean_classes("mixture", "0.5"):.1} | {mean_frechet_all("mixture", "0.2"):.0±} | {mean_predicted_frechet_all("mixture", "0.2"):.0} | {mean_classes("mixture", "0.2"):.1} |
      | flow matching | {figure-1-flow-matching: mean_frechet_all("0.5"):.0±} | {figure-1-flow-matching: mean_predicted_frechet_all("0.5"):.0} | {figure-1-flow-matching: mean_classes("0.5"):.1} | {figure-1-flow-matching: mean_frechet_all("0.2"):.0±} | {figure-1-flow-matching: mean_predicted_frechet_all("0.2"):.0} | {figure-1-flow-matching: mean_classes("0.2"):.1} |
      | HVAE | {mean_frechet_all("hvae", "0.5"):.0±} | {mean_predicted_frechet_all("hvae", "0.5"):.0} | {mean_classes("hvae", "0.5"):.1} | {mean_frechet_all("hvae", "0.2"):.0±} | {mean_predicted_frechet_all("hvae", "0.2"):.0} | {mean_classes("hvae", "0.2"):.1} |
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
  figure-2-small:
    - 'lead {100 * (accuracy_mean("10", "cooperative") - accuracy_mean("10", "distillation")):.1±}'
    - 'lead {100 * (accuracy_mean("500", "cooperative") - accuracy_mean("500", "discriminative")):.1±}'
  steps-per-move:
    - '{bytes("1", "rounds") / 1e6:.0} MB instead of {bytes("375", "rounds") / 1e6:.0} MB'
  figure-2-cnn:
    - 'gain {100 * (accuracy_mean("50", "cooperative-flow-matching") - accuracy_mean("50", "local-cnn")):.1}'
  figure-2-leak:
    - an AUC of {membership_auc("10"):.2} with 10 images per class, and {membership_auc("100"):.2} with 100
constants: 0.2 0.5 95
further_records: [figure-2-tuning, polymnist-tuning]
