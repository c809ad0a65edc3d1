"""Readers of arrays, from archives and from the items of torch data sets."""
