"""The adapter that makes a scikit-learn classifier a personal model."""
