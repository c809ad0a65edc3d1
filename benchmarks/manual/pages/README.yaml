tables:
  comparison:
    text: |
      | setting | the game, by default | with `model.release: public` | best alternative that was compared, without protection |
      |---|---|---|---|
      | [speech and images, with labels two hops away](docs/results/images.md#several-modalities) | {speech-default: 100 * accuracy_ear("matched", "game"):.1} | **{speech: 100 * accuracy_ear("matched", "game"):.1}** | {federated-em: 100 * accuracy_ear():.1} for federated EM |
      | [Fashion-MNIST, one class for each of ten players](docs/results/images.md#label-skew) | {niid-default: 100 * accuracy_mean():.1} | **{niid-bench: 100 * accuracy_mean("fashion", "one-class"):.1}** | {federated-lda: 100 * accuracy_mean("fashion"):.1} for federated LDA, with a quarter of the bytes |
      | [small images, two classes each, sparse graph](docs/results/benchmark.md#data-or-parameters-on-sparse-graphs) | {data-or-parameters-default: 100 * accuracy_within_budget():.1} | {data-or-parameters: 100 * accuracy_within_budget("fashion", "base", "game"):.1} | **{data-or-parameters: 100 * accuracy_within_budget("fashion", "base", "relay"):.1}** for relaying rows |
      | [a table of letters, label skew](docs/results/tables.md#comparison-with-scikit-learn) | {default-tables: game("letters"):.1} | {public-letters: game("letters"):.1} | **{default-tables: sklearn_pooled("letters"):.1}** for scikit-learn on the pooled rows, and {default-tables: sklearn_alone("letters"):.1} alone |
constants: 3.14 3.15 2.0
