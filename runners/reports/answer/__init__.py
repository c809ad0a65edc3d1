"""The answer at the top of the report and of the live page."""
