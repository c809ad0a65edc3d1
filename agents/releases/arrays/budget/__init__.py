"""The differentially private release of a mixture."""
