"""Reading of tables, and the rules that their rows obey."""
