"""The moves of the methods that forward first-generation rows or generators."""
