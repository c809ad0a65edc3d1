"""The figures of a run, with one module for each subject."""
