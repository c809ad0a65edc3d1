constants: 1.2
