constants: 90 1.234 4.0
