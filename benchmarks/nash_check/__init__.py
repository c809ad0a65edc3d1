"""Measures how often the check at each player finds a faulty generator, and how often it accuses a default one."""
