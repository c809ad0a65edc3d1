"""The adaptive release of a table, which needs no declared ranges and spends its budget on the target."""
