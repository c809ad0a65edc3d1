unrecorded:
  python tests/tools/condition.py: 50,977
constants: 0.995 0.645
