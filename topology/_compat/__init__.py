"""Everything in `topology` that exists only for programs and files of released versions."""
