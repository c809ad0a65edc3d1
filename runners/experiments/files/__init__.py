"""Loading of experiment files and of the inputs that they name."""
