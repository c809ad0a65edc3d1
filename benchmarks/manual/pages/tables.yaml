tables:
  scikit-learn:
    record: default-tables
    text: |
      | table | scikit-learn alone | game | scikit-learn pooled | leak |
      |---|---|---|---|---|
      | Letter Recognition | {sklearn_alone("letters"):.1} | {game("letters"):.1} | {sklearn_pooled("letters"):.1} | {membership_auc_first("letters"):.2} |
      | Spambase | {sklearn_alone("spam"):.1} | {game("spam"):.1} | {sklearn_pooled("spam"):.1} | {membership_auc_first("spam"):.2} |
      | phonemes (ELENA) | {sklearn_alone("phonemes"):.1} | {game("phonemes"):.1} | {sklearn_pooled("phonemes"):.1} | {membership_auc_first("phonemes"):.2} |
      | white Wine Quality | {sklearn_alone("wine"):.1} | {game("wine"):.1} | {sklearn_pooled("wine"):.1} | {membership_auc_first("wine"):.2} |
      | crashes (NASS CDS), AUC | {sklearn_alone("crashes"):.1} | {game("crashes"):.1} | {sklearn_pooled("crashes"):.1} | {membership_auc_first("crashes"):.2} |
      | Adult | {sklearn_alone("adult"):.1} | {game("adult"):.1} | {sklearn_pooled("adult"):.1} | {membership_auc_first("adult"):.2} |
      | power plant, R² | {sklearn_alone("power-plant"):.1} | {game("power-plant"):.1} | {sklearn_pooled("power-plant"):.1} | {membership_auc_first("power-plant"):.2} |
      | concrete, R² | {sklearn_alone("concrete"):.1} | {game("concrete"):.1} | {sklearn_pooled("concrete"):.1} | {membership_auc_first("concrete"):.2} |
      | wages (CPS 1988), R² | {sklearn_alone("wages"):.1} | {game("wages"):.1} | {sklearn_pooled("wages"):.1} | {membership_auc_first("wages"):.2} |
  sites:
    record: real-sites
    text: |
      | table | scikit-learn alone | game | scikit-learn pooled | gain | gain at ε = 4 |
      |---|---|---|---|---|---|
      | churn | {sklearn_alone("churn", "unlimited"):.1} | {own_score("churn", "unlimited"):.1} | {sklearn_pooled("churn", "unlimited"):.1} | {own_gain("churn", "unlimited"):+.1±} | {own_gain("churn", "private"):+.1±} |
      | heart disease | {sklearn_alone("heart", "unlimited"):.1} | {own_score("heart", "unlimited"):.1} | {sklearn_pooled("heart", "unlimited"):.1} | {own_gain("heart", "unlimited"):+.1±} | {own_gain("heart", "private"):+.1±} |
      | jobs | {sklearn_alone("jobs", "unlimited"):.1} | {own_score("jobs", "unlimited"):.1} | {sklearn_pooled("jobs", "unlimited"):.1} | {own_gain("jobs", "unlimited"):+.1±} | {own_gain("jobs", "private"):+.1±} |
      | Ames houses, R² | {sklearn_alone("houses", "unlimited"):.1} | {own_score("houses", "unlimited"):.1} | {sklearn_pooled("houses", "unlimited"):.1} | {own_gain("houses", "unlimited"):+.1±} | {own_gain("houses", "private"):+.1±} |
      | salaries, R² | {sklearn_alone("salaries", "unlimited"):.1} | {own_score("salaries", "unlimited"):.1} | {sklearn_pooled("salaries", "unlimited"):.1} | {own_gain("salaries", "unlimited"):+.1±} | {own_gain("salaries", "private"):+.1±} |
      | schools, R² | {sklearn_alone("schools", "unlimited"):.1} | {own_score("schools", "unlimited"):.1} | {sklearn_pooled("schools", "unlimited"):.1} | {own_gain("schools", "unlimited"):+.1±} | {own_gain("schools", "private"):+.1±} |
  pairs:
    record: column-pairs
    text: |
      | table | kept, default | kept, plain trees | largest loss, default | largest loss, plain trees |
      |---|---|---|---|---|
      | breast cancer | {kept("breast-cancer", "default"):.2} | {kept("breast-cancer", "trees"):.2} | {worst("breast-cancer", "default"):.2} | {worst("breast-cancer", "trees"):.2} |
      | concrete | {kept("concrete", "default"):.2} | {kept("concrete", "trees"):.2} | {worst("concrete", "default"):.2} | {worst("concrete", "trees"):.2} |
      | crashes | {kept("crashes", "default"):.2} | {kept("crashes", "trees"):.2} | {worst("crashes", "default"):.2} | {worst("crashes", "trees"):.2} |
      | Letter Recognition | {kept("letters", "default"):.2} | {kept("letters", "trees"):.2} | {worst("letters", "default"):.2} | {worst("letters", "trees"):.2} |
      | phonemes | {kept("phonemes", "default"):.2} | {kept("phonemes", "trees"):.2} | {worst("phonemes", "default"):.2} | {worst("phonemes", "trees"):.2} |
      | power plant | {kept("power-plant", "default"):.2} | {kept("power-plant", "trees"):.2} | {worst("power-plant", "default"):.2} | {worst("power-plant", "trees"):.2} |
      | Spambase | {kept("spam", "default"):.2} | {kept("spam", "trees"):.2} | {worst("spam", "default"):.2} | {worst("spam", "trees"):.2} |
      | wages | {kept("wages", "default"):.2} | {kept("wages", "trees"):.2} | {worst("wages", "default"):.2} | {worst("wages", "trees"):.2} |
      | white Wine Quality | {kept("wine", "default"):.2} | {kept("wine", "trees"):.2} | {worst("wine", "default"):.2} | {worst("wine", "trees"):.2} |
      | Adult | {kept("adult", "default"):.2} | {kept("adult", "trees"):.2} | {worst("adult", "default"):.2} | {worst("adult", "trees"):.2} |
      | churn | {kept("churn", "default"):.2} | {kept("churn", "trees"):.2} | {worst("churn", "default"):.2} | {worst("churn", "trees"):.2} |
      | heart disease | {kept("heart", "default"):.2} | {kept("heart", "trees"):.2} | {worst("heart", "default"):.2} | {worst("heart", "trees"):.2} |
      | Ames houses | {kept("houses", "default"):.2} | {kept("houses", "trees"):.2} | {worst("houses", "default"):.2} | {worst("houses", "trees"):.2} |
      | jobs | {kept("jobs", "default"):.2} | {kept("jobs", "trees"):.2} | {worst("jobs", "default"):.2} | {worst("jobs", "trees"):.2} |
      | salaries | {kept("salaries", "default"):.2} | {kept("salaries", "trees"):.2} | {worst("salaries", "default"):.2} | {worst("salaries", "trees"):.2} |
      | schools | {kept("schools", "default"):.2} | {kept("schools", "trees"):.2} | {worst("schools", "default"):.2} | {worst("schools", "trees"):.2} |
  quality:
    record: tables-quality
    text: |
      | table | method | detector AUC | TSTR AUC | impossible (%) | closeness |
      |---|---|---|---|---|---|
      | Adult | real rows | {real_detector("adult"):.3} | {real_tstr("adult"):.3} | {100 * real_impossible("adult"):.2} | |
      | Adult | `trees` | {detector("adult"):.3} | {tstr("adult"):.3} | {100 * impossible("adult"):.2} | {closeness("adult"):.3} |
      | Adult | CART | {cart_detector("adult"):.3} | {cart_tstr("adult"):.3} | {100 * cart_impossible("adult"):.2} | {cart_closeness("adult"):.3} |
      | heart disease | real rows | {real_detector("heart"):.3} | {real_tstr("heart"):.3} | | |
      | heart disease | `trees` | {detector("heart"):.3} | {tstr("heart"):.3} | | {closeness("heart"):.3} |
      | heart disease | CART | {cart_detector("heart"):.3} | {cart_tstr("heart"):.3} | | {cart_closeness("heart"):.3} |
      | census | real rows | {real_detector("census"):.3} | {real_tstr("census"):.3} | {100 * real_impossible("census"):.2} | |
      | census | `trees` | {detector("census"):.3} | {tstr("census"):.3} | {100 * impossible("census"):.2} | {closeness("census"):.3} |
      | census | CART | {cart_detector("census"):.3} | {cart_tstr("census"):.3} | {100 * cart_impossible("census"):.2} | {cart_closeness("census"):.3} |
  private:
    record: tables-private
    text: |
      | table | declared rules | detector AUC | TSTR AUC | impossible (%) |
      |---|---|---|---|---|
      | Adult | built-in | {detector("adult"):.3} | {tstr("adult"):.3} | {100 * impossible("adult"):.1} |
      | census | none | {detector("census"):.3} | {tstr("census"):.3} | {100 * impossible("census"):.1} |
      | census | code book | {detector("code book"):.3} | {tstr("code book"):.3} | {100 * impossible("code book"):.1} |
      | census | code book and densities | {detector("districts"):.3} | {tstr("districts"):.3} | {100 * impossible("districts"):.1} |
  heart:
    record: hospitals-heart
    text: |
      | method | accuracy | AUC | accuracy, 25 rows | AUC, 25 rows |
      |---|---|---|---|---|
      | local logistic regression | {mean_logistic_accuracy("all", "alone"):.3} | {mean_logistic_auc("all", "alone"):.3} | {mean_logistic_accuracy("few", "alone"):.3} | {mean_logistic_auc("few", "alone"):.3} |
      | alone | {mean_own_accuracy("all", "alone"):.3} | {mean_own_auc("all", "alone"):.3} | {mean_own_accuracy("few", "alone"):.3} | {mean_own_auc("few", "alone"):.3} |
      | game | {mean_own_accuracy("all", "game"):.3} | {mean_own_auc("all", "game"):.3} | {mean_own_accuracy("few", "game"):.3} | {mean_own_auc("few", "game"):.3} |
      | pooled | {mean_own_accuracy("all", "pooled"):.3} | {mean_own_auc("all", "pooled"):.3} | {mean_own_accuracy("few", "pooled"):.3} | {mean_own_auc("few", "pooled"):.3} |
  breast-cancer:
    record: hospitals
    text: |
      | method | test log-likelihood per patient | AUC |
      |---|---|---|
      | alone | {mean_log_density("alone"):.2±} | {auc_mean("alone"):.3±} |
      | game | {mean_log_density("listening"):.2±} | {auc_mean("listening"):.3±} |
      | pooled | {mean_log_density("pooled"):.1±} | {auc_mean("pooled"):.3±} |
figures:
  default-tables:
    - 'own gain from {min(points.own_gain()):+.1} to {max(points.own_gain()):+.1}'
  tables-quality:
    - 'trees {100 * trees_in_training("adult"):.1} % and {100 * trees_in_held_out("adult"):.1} %'
    - 'CART {100 * cart_in_training("adult"):.1} % and {100 * cart_in_held_out("adult"):.1} %'
  tables-game:
    - 'gain {gain_mean(20):.2±}, leak {membership_auc_first(20):.3±}'
  hospitals-heart:
    - 'gains {mean_own_accuracy("few", "game") - mean_own_accuracy("few", "alone"):.3±}'
  hospitals-flamby:
    - '{mean_own_accuracy():.3}, with a standard error over patients of {np.sqrt(mean_accuracy_variance() / 4):.3}'
    - 'logistic regression {mean_logistic_accuracy():.3}'
  hospitals:
    - 'gains {gain_auc("listening"):.3±}'
published:
  owkin/FLamby at edacf54, flamby/results/results_benchmark_fed_heart_disease, means over five seeds: 0.685 0.731
constants: 0.5 0.2
