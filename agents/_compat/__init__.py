"""Everything in `agents` that exists only for programs and files of released versions."""
