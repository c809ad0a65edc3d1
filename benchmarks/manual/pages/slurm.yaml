constants: 2.52 2.60 22.05
