constants: 0.006 0.05 0.1 0.2
