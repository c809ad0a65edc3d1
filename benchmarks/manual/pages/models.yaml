unrecorded:
  python benchmarks/stratified_models.py messages: 2.8 3.6 15 59
