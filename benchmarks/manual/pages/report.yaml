constants: 0.05 20
