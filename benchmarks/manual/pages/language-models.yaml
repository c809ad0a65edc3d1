recorded:
  languages:
    - 'language shares is {mean_total_variation()}'
unrecorded:
  nashgossip reproduce writers-ecosystem: 4.03 4.20 3.91
  nashgossip reproduce neural-ecosystem: 3.05 2.90 2.6
timings:
  python benchmarks/timing/language_memory.py distilbert/distilgpt2: 4.18 2.00
constants: 0.001 2.0 4.0 80
