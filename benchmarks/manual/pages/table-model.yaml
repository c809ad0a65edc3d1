unrecorded:
  python benchmarks/tables.py --sdv PYTHON: 0.498 0.918 0.01 0.576 0.905 0.01 0.531 0.579 0.905 0.09 0.659 0.518 0.879 0.610 0.856 0.564 0.634 0.861 0.654 0.989 0.771 0.500 0.502 0.709 0.00 0.630 0.670 0.86 0.539 0.583 0.685 2.72 0.685 1.000 0.540 100.00 0.508
  python benchmarks/tables.py privacy: 0.729 0.894 1.50 0.515 0.838 0.845 2.60 0.521 0.994 0.659 92.84 0.507
  python benchmarks/tables.py rules: 94.6 91.4 0.25
  python benchmarks/tables.py gain: 0.19
timings:
  python benchmarks/tables.py scale: 0.70 5.72
constants: 0.3 0.5 3.7 10 30 60 80
