"""Drafts an experiment from a data file or folder, for `nashgossip run PATH`; see `draft.py`."""
