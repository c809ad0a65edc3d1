tables:
  memory:
    record: memory
    text: |
      | `gossip.memory` | rows kept | ring | star |
      |---|---|---|---|
      | `replace` (default) | the newest message | {variance_measured("replace", "ring"):.3} | {variance_measured("replace", "star"):.3} |
      | `window: 10` | the ten newest messages | {variance_measured("ten messages", "ring"):.3} | {variance_measured("ten messages", "star"):.3} |
      | `budget: 200` | a uniform sample of 200 | {variance_measured("200 rows", "ring"):.3} | {variance_measured("200 rows", "star"):.3} |
      | `accumulate` | all | {variance_measured("accumulate", "ring"):.3} | {variance_measured("accumulate", "star"):.3} |
further_records: [accumulating, bounded-error, golden-ratio, vanishing-words, two-tasks, replacing, real-share, published-loops, selections-gaussians]
figures:
  memory:
    - 'at first {trials.variance_start():.2}'
  neural-verifiers:
    - 'lost {mean_lost_classes("none"):.1} and {mean_lost_classes("judge"):.1±}'
  defaults-language:
    - 'from {bits_untouched("game"):.2} to {bits_per_byte("game"):.2}, alone {bits_per_byte("alone"):.2}, pooled {bits_per_byte("pooled"):.2}'
