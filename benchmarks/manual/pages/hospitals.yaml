recorded:
  hospitals-heart:
    - '| local logistic regression | {mean_logistic_accuracy("all", "alone")} | {mean_logistic_auc("all", "alone")} | {mean_logistic_accuracy("few", "alone")} | {mean_logistic_auc("few", "alone")} |'
    - '| alone | {mean_own_accuracy("all", "alone")} | {mean_own_auc("all", "alone")} | {mean_own_accuracy("few", "alone")} | {mean_own_auc("few", "alone")} |'
    - '| game | {mean_own_accuracy("all", "game")} | {mean_own_auc("all", "game")} | {mean_own_accuracy("few", "game")} | {mean_own_auc("few", "game")} |'
    - '| pooled | {mean_own_accuracy("all", "pooled")} | {mean_own_auc("all", "pooled")} | {mean_own_accuracy("few", "pooled")} | {mean_own_auc("few", "pooled")} |'
    - 'rows per hospital, it gains {mean_own_accuracy("few", "game") - mean_own_accuracy("few", "alone")}'
  hospitals-flamby:
    - 'folder), the game''s accuracy is {mean_own_accuracy()}, with a standard error over patients of {np.sqrt(mean_accuracy_variance() / 4)}'
    - 'a local logistic regression reaches {mean_logistic_accuracy()}'
  hospitals:
    - '| `alone` | {mean_log_density("alone")} | {auc_mean("alone")} |'
    - '| `listening` | {mean_log_density("listening")} | {auc_mean("listening")} |'
    - '| `pooled` | {mean_log_density("pooled")} | {auc_mean("pooled")} |'
    - 'gain in AUC is only {gain_auc("listening")}'
published:
  owkin/FLamby at edacf54, flamby/results/results_benchmark_fed_heart_disease, means over five seeds: 0.685 0.731
