"""What a run shows to its user: its introduction, its progress and its animation."""
