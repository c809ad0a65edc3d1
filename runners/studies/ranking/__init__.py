"""Compares the settings of a study by its objective, within budgets and with confidence intervals."""
