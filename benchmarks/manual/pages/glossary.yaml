constants: 1.44
