"""The GPUs of a cluster, and their assignment to actors."""
