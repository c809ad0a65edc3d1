recorded:
  tables-quality:
    - '| Adult | real rows | {real_detector("adult")} | {real_tstr("adult")} | {100 * real_impossible("adult")} | |'
    - '| Adult | `trees` | {detector("adult")} | {tstr("adult")} | {100 * impossible("adult")} | {closeness("adult")} |'
    - '| Adult | CART | {cart_detector("adult")} | {cart_tstr("adult")} | {100 * cart_impossible("adult")} | {cart_closeness("adult")} |'
    - '| heart disease | real rows | {real_detector("heart")} | {real_tstr("heart")} | | |'
    - '| heart disease | `trees` | {detector("heart")} | {tstr("heart")} | | {closeness("heart")} |'
    - '| heart disease | CART | {cart_detector("heart")} | {cart_tstr("heart")} | | {cart_closeness("heart")} |'
    - '| census | real rows | {real_detector("census")} | {real_tstr("census")} | {100 * real_impossible("census")} | |'
    - '| census | `trees` | {detector("census")} | {tstr("census")} | {100 * impossible("census")} | {closeness("census")} |'
    - '| census | CART | {cart_detector("census")} | {cart_tstr("census")} | {100 * cart_impossible("census")} | {cart_closeness("census")} |'
    - 'a mean total variation of {pairs("census")} against CART''s {cart_pairs("census")}'
    - 'Adult''s nearly unique column `fnlwgt`, {100 * trees_in_training("adult")} % of generated rows equal a training row and {100 * trees_in_held_out("adult")}'
    - 'For CART, the shares are {100 * cart_in_training("adult")} % and {100 * cart_in_held_out("adult")}'
  tables-private:
    - '| Adult | built-in | {detector("adult")} | {tstr("adult")} | {100 * impossible("adult")} |'
    - '| census | none | {detector("census")} | {tstr("census")} | {100 * impossible("census")} |'
    - '| census | code book | {detector("code book")} | {tstr("code book")} | {100 * impossible("code book")} |'
    - '| census | code book and densities | {detector("districts")} | {tstr("districts")} | {100 * impossible("districts")} |'
    - 'The survey''s code book, which {100 * broken("census")}'
  tables-game:
    - 'After 20 rounds, they gain {gain_mean(20)} nats per held-out row over training alone, against {gain_mean(1)}'
    - 'the detector AUC goes from {detector(1)} to {detector(20)}, and the TSTR AUC from {tstr(1)} to {tstr(20)}'
    - 'one has an AUC of {membership_auc_first(20)}'
  default-tables:
    - '| **defaults** | {100 * accuracy_mean("adult", "defaults")} | {100 * accuracy_mean("census", "defaults")} | {100 * accuracy_mean("digits", "defaults")} |'
    - '| `prior: fitted`, `effect_scale: 1` | {100 * accuracy_mean("adult", "plain trees")} | {100 * accuracy_mean("census", "plain trees")} | {100 * accuracy_mean("digits", "plain trees")} |'
    - '| membership AUC of the defaults, first message | {membership_auc_first("adult", "defaults")} | {membership_auc_first("census", "defaults")} | {membership_auc_first("digits", "defaults")} |'
    - 'the derived options cost {100 * (gain_accuracy("adult", "plain trees") - gain_accuracy("adult", "defaults"))} points on Adult and {100 * (gain_accuracy("digits", "plain trees") - gain_accuracy("digits", "defaults"))} on digits'
  default-tables-by-hand:
    - '| 8 moves of 500 rows, low self-weight | {100 * accuracy_mean("adult", "more moves")} | {100 * accuracy_mean("census", "more moves")} | {100 * accuracy_mean("digits", "more moves")} |'
    - '| 3 moves of 4,000 rows, `leaf: 5` | {100 * accuracy_mean("adult", "more rows")} | {100 * accuracy_mean("census", "more rows")} | {100 * accuracy_mean("digits", "more rows")} |'
    - '| `leaf: 40` | {100 * accuracy_mean("adult", "larger leaves")} | {100 * accuracy_mean("census", "larger leaves")} | {100 * accuracy_mean("digits", "larger leaves")} |'
    - '| personal gradient boosting | {100 * accuracy_mean("adult", "boosting")} | {100 * accuracy_mean("census", "boosting")} | {100 * accuracy_mean("digits", "boosting")} |'
    - '| personal logistic regression | {100 * accuracy_mean("adult", "linear")} | {100 * accuracy_mean("census", "linear")} | {100 * accuracy_mean("digits", "linear")} |'
    - '| balanced `naive-bayes`, or the mixture for digits | {100 * accuracy_mean("adult", "balanced")} | {100 * accuracy_mean("census", "balanced")} | {100 * accuracy_mean("digits", "balanced")} |'
timings:
  python benchmarks/timing/tables.py: 0.8 6.4
constants: 0.1 0.3 0.5 3.7 10 30 60 80
