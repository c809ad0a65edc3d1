"""Differentially private estimates that need no declared ranges, on which releases are built."""
