"""The engine `fleet`, which simulates players with array operations."""
