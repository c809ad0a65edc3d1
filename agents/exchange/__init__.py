"""What players send and how they learn from it. `interface.py` defines what all exchange methods provide."""
