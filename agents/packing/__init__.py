"""The compact forms of rows: rounded for messages, and packed for checkpoints."""
