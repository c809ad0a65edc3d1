"""The sections `topology` and `alpha`, which define the graph and its weights."""
