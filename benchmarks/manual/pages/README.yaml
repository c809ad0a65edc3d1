tables:
  comparison:
    text: |
      | setting | the game | strongest competing method in that comparison |
      |---|---|---|
      | [speech and images, with labels two hops away](docs/results/images.md#several-modalities) | **{speech: 100 * accuracy_ear("matched", "game"):.1}** | {federated-em: 100 * accuracy_ear():.1} for federated EM |
      | [Fashion-MNIST, one class for each of ten players](docs/results/images.md#label-skew) | **{niid-bench: 100 * accuracy_mean("fashion", "one-class"):.1}** | {federated-lda: 100 * accuracy_mean("fashion"):.1} for federated linear discriminant analysis, with a quarter of the bytes; forwarding was not run |
      | [small images, 20 fake players behind one edge](docs/results/privacy.md#the-sybil-attack) | {fakes: trials.accuracy("fashion-mnist", "wrong labels", "game", fakes=20, edges=1):.1} | {fakes: trials.accuracy("fashion-mnist", "wrong labels", "quota relay", fakes=20, edges=1):.1} for a relay with quotas; plain relaying falls to {fakes: trials.accuracy("fashion-mnist", "wrong labels", "relay", fakes=20, edges=1):.1} |
      | [Fashion-MNIST with privacy, ε = 1 and 10](docs/results/images.md#private-images) | **{private-images: 100 * accuracy_mean("fashion", "tight"):.1}** and {private-images: 100 * accuracy_mean("fashion", "loose"):.1} | 79.4 and **86.2** for the diffusion model DPDM (published, with another classifier) |
      | [small images, two classes each, sparse graph](docs/results/benchmark.md#data-or-parameters-on-sparse-graphs) | {data-or-parameters: 100 * accuracy_within_budget("fashion", "base", "game"):.1} | **{data-or-parameters: 100 * accuracy_within_budget("fashion", "base", "relay"):.1}** for relaying rows; flooding the generators gives {data-or-parameters: 100 * accuracy_within_budget("fashion", "base", "flooding"):.1} with a third of the bytes |
      | [Fashion-MNIST, mild label skew](docs/results/images.md#label-skew) | {mild-skew: 100 * accuracy_mean():.1} with tuned settings | **88.6** for long federated training (published) |
      | [a table of letters, label skew](docs/results/tables.md#comparison-with-scikit-learn) | {default-tables: game("letters"):.1} | scikit-learn reaches {default-tables: sklearn_alone("letters"):.1} alone, and **{default-tables: sklearn_pooled("letters"):.1}** on the pooled rows |
figures:
  real-sites:
    - 'own gain from {min(points.own_gain("unlimited")):+.1} to {max(points.own_gain("unlimited")):+.1}'
    - 'with a budget, from {min(points.own_gain("private")):+.1} to {max(points.own_gain("private")):+.1}'
published:
  Flower's replication of NIID-Bench: 88.6
  Dockhorn et al., table 1: 79.4 86.2
constants: 3.11 2.7 0.2 2.0
