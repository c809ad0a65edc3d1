constants: 0.5 20 5 1 90 1.234
