constants: 2.52 2.60
