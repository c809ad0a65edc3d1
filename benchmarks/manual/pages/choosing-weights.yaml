recorded:
  weights-census:
    - '| self-weight 0.7 (reference) | | {gain_lost("self 0.7")}'
    - '| self-weight 0.3 (default) | {gain_mean("default") - gain_mean("self 0.7")} | {gain_lost("default")}'
    - '| self-weight 0.3, 4 nearest neighbours | {gain_mean("nearest") - gain_mean("self 0.7")} | {gain_lost("nearest")}'
    - '| learned | {gain_mean("learned") - gain_mean("self 0.7")} | {gain_lost("learned")}'
    - '| learned, 4 neighbours | {gain_mean("four learned") - gain_mean("self 0.7")} | {gain_lost("four learned")}'
    - 'messages (`flip`), on average {gain_lost("default poisoned")}…the default weights, and {gain_lost("learned poisoned")}'
  weights-design:
    - '| optimised | {optimised_mean() - gain_mean()} | {optimised_lost()}'
    - '| optimised, 4 neighbours | {four_optimised_mean() - gain_mean()} | {four_optimised_lost()}'
  weights-heart:
    - 'self-weight: the difference is {gain_mean("learned") - gain_mean("self 0.9")}…with self-weight 0.7, by {gain_auc("self 0.7") - gain_auc("learned")}'
timings:
  python benchmarks/timing/weights.py: 2.7 3.5 4.4 8.1
constants: 10 0.3 0.7
