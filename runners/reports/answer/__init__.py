"""The answer of a run, which the terminal, the report and the live view show first."""
