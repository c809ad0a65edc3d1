"""Kernel mean embeddings, through which the theory of exponential families applies to any generative model."""
