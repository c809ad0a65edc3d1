constants: 0.6 10 25.5 30 64.5
