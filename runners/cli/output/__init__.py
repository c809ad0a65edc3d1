"""The tables and summaries that commands print."""
