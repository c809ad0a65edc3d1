"""The training of every network: its device, its seeds, its mode, its optimiser and the loop of its steps."""
