"""The default predictor for tables and numeric targets."""
