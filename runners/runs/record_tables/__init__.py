"""The record tables of a run, with their schemas, writer and readers."""
