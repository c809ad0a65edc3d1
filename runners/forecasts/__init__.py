"""Forecasts of studies: what each setting would do, computed without training a model."""
