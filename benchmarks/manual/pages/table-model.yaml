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
unrecorded:
  python -m benchmarks.copula: 0.771 0.541
timings:
  python benchmarks/timing/tables.py: 0.43 3.79
constants: 0.3 0.5 3.7 10 30 60 80
