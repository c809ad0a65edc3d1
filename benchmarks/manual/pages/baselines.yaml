recorded:
  audit-ppca:
    - 'inference](audit.md) has an AUC of {membership_auc()}'
  ablation:
    - 'gives a test accuracy of {accuracy_mean("averaging")}'
    - 'training alone | {accuracy_mean("alone") - accuracy_mean("averaging")}'
    - '500 rows | {accuracy_mean("game") - accuracy_mean("averaging")}'
    - '2,000 rows | {accuracy_mean("more rows") - accuracy_mean("averaging")}'
    - 'PPCA generator | {accuracy_mean("ppca") - accuracy_mean("averaging")}'
    - 'diagnostic) | {accuracy_mean("real rows") - accuracy_mean("averaging")}'
    - 'federated learning | {accuracy_mean("common start") - accuracy_mean("averaging")}'
timings:
  python benchmarks/timing/fedavg_peer.py --seeds 1: 54 63
constants: 0.01
