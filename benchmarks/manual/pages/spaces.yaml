recorded:
  six-views:
    - 'ring of eight… | {100 * accuracy_mean("ring", "alone")} | {100 * accuracy_mean("ring", "game")} |'
