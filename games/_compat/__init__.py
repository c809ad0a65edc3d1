"""Everything in `games` that exists only for programs and files of released versions."""
