"""The metadata of tables and rows: columns, cells, texts and groups, and how they were obtained."""
