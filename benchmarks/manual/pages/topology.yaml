constants: 0.5
