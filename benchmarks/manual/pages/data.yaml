constants: 0.5 20 90 1.234 4.0
