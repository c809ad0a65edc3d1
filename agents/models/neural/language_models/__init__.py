"""Causal language models, with their tokenizers and estimates of their memory use."""
