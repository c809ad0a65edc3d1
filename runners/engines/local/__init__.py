"""The engines `rounds` and `virtual`, whose players run in the calling process."""
