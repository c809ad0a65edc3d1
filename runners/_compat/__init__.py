"""Everything in `runners` that exists only for programs and files of released versions."""
