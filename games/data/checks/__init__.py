"""Checks of prepared data for the faults that make a score misleading; `findings.py` lists them."""
