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
figures:
  tables-private:
    - 'TSTR {tstr("adult"):.3}'
    - 'impossible {100 * impossible("census"):.1} and {100 * impossible("districts"):.1}'
  tables-quality:
    - '{tstr("adult"):.3} against {cart_tstr("adult"):.3} and {real_tstr("adult"):.3}'
constants: 0.5
