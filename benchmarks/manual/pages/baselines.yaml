recorded:
  audit-ppca:
    - 'inference](audit.md) has an AUC of {membership_auc()}'
unrecorded:
  nashgossip run niid-bench --set method=fedavg --set split=dirichlet: 87.7
  python benchmarks/timing/fedavg_peer.py: 67.2 63.7 5
  python benchmarks/ablation.py: 0.779 0.785 0.007 0.401 0.064 0.060 0.028 0.016 0.001 0.055 0.028 0.015 0.006 0.041
timings:
  nashgossip run niid-bench --set method=fedavg --set split=dirichlet: 68
  python benchmarks/timing/fedavg_peer.py: 41.6 51.1
published:
  NIID-Bench: 88.1 88.4
