"""Readers of the cells of tables, with one module for each family of formats."""
