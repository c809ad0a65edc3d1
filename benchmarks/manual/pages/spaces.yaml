recorded:
  speech:
    - 'unlabelled speech, labels two hops away | {100 * accuracy_ear("matched", "alone")} | {100 * accuracy_ear("matched", "game")} | {100 * accuracy_ear("matched", "pooled")} |'
    - 'the pairs are shuffled | {100 * accuracy_ear("shuffled", "alone")} | {100 * accuracy_ear("shuffled", "game")} | {100 * accuracy_ear("shuffled", "pooled")} |'
  federated-em:
    - 'The last player then reaches {100 * accuracy_ear()}'
  new-speaker:
    - 'over six speakers) | {100 * points.accuracy_ear("alone")} | {100 * points.accuracy_ear("game")} | {100 * points.accuracy_ear("pooled")} |'
  six-views:
    - 'contours of digits… | {100 * accuracy_min("path", "alone")} | {100 * accuracy_min("path", "game")} | {100 * accuracy_min("path", "pooled")} |'
    - 'these pairs are shuffled | {100 * accuracy_min("shuffled", "alone")} | {100 * accuracy_min("shuffled", "game")} | {100 * accuracy_min("shuffled", "pooled")} |'
    - 'ring of eight… | {100 * accuracy_mean("ring", "alone")} | {100 * accuracy_mean("ring", "game")} | {100 * accuracy_mean("ring", "pooled")} |'
  eight-languages:
    - 'topics each | {100 * accuracy_mean("alone")} | {100 * accuracy_mean("game")} | {100 * accuracy_mean("pooled")} |'
