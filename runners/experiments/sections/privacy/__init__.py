"""The section `privacy`, which defines the differential privacy budgets."""
