recorded:
  stratified-variance:
    - 'falls by a factor of {mean_variance_ratio("trees")} for `trees` and {mean_variance_ratio("naive-bayes")} for `naive-bayes` on Adult, and by {mean_variance_ratio("hvae")} for `hvae` and {mean_variance_ratio("ppca")}'
  stratified-likelihood:
    - 'messages of 50 rows gains {mean_held_out("naive-bayes", "stratified") - mean_held_out("naive-bayes", "independent")} nats per held-out row for naive Bayes and {mean_held_out("trees", "stratified") - mean_held_out("trees", "independent")}'
    - 'Doubling their size gains {mean_held_out("naive-bayes", "doubled") - mean_held_out("naive-bayes", "independent")} and {mean_held_out("trees", "doubled") - mean_held_out("trees", "independent")}'
