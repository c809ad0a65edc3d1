"""The section `changes`, which defines how the graph changes during a run."""
