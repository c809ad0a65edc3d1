"""The adapter that makes a scikit-learn classifier or regressor a personal model."""
