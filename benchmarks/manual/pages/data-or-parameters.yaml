recorded:
  data-or-parameters:
    - '(base) | {100 * accuracy_within_budget("base", "short-game")} | {100 * accuracy_within_budget("base", "game")} | {100 * accuracy_within_budget("base", "d-psgd")} | {100 * accuracy_within_budget("base", "gossip-learning")} | {100 * accuracy_within_budget("base", "fedavg")} |'
    - 'Dirichlet(0.5) | {100 * accuracy_within_budget("mild-skew", "short-game")} | {100 * accuracy_within_budget("mild-skew", "game")} | {100 * accuracy_within_budget("mild-skew", "d-psgd")} | {100 * accuracy_within_budget("mild-skew", "gossip-learning")} | {100 * accuracy_within_budget("mild-skew", "fedavg")} |'
    - '| IID | {100 * accuracy_within_budget("iid", "short-game")} | {100 * accuracy_within_budget("iid", "game")} | {100 * accuracy_within_budget("iid", "d-psgd")} | {100 * accuracy_within_budget("iid", "gossip-learning")} | {100 * accuracy_within_budget("iid", "fedavg")} |'
    - '| ring | {100 * accuracy_within_budget("ring", "short-game")} | {100 * accuracy_within_budget("ring", "game")} | {100 * accuracy_within_budget("ring", "d-psgd")} | {100 * accuracy_within_budget("ring", "gossip-learning")} | {100 * accuracy_within_budget("ring", "fedavg")} |'
    - 'times slower | {100 * accuracy_within_budget("slow-links", "short-game")} | {100 * accuracy_within_budget("slow-links", "game")} | {100 * accuracy_within_budget("slow-links", "d-psgd")} | {100 * accuracy_within_budget("slow-links", "gossip-learning")} | {100 * accuracy_within_budget("slow-links", "fedavg")} |'
    - 'of the time | {100 * accuracy_within_budget("churn", "short-game")} | {100 * accuracy_within_budget("churn", "game")} | {100 * accuracy_within_budget("churn", "d-psgd")} | {100 * accuracy_within_budget("churn", "gossip-learning")} | {100 * accuracy_within_budget("churn", "fedavg")} |'
    - 'per example | {100 * accuracy_within_budget("large-model", "short-game")} | {100 * accuracy_within_budget("large-model", "game")} | {100 * accuracy_within_budget("large-model", "d-psgd")} | {100 * accuracy_within_budget("large-model", "gossip-learning")} | {100 * accuracy_within_budget("large-model", "fedavg")} |'
    - 'than FedAvg, {bytes_within_budget("base", "short-game") / 1e6} MB against {bytes_within_budget("base", "fedavg") / 1e6}'
    - 'just beyond the budget, is {100 * accuracy_mean("base", "fedavg")}'
constants: 0.1 1.5 0.5 0.2
