"""Games that a program can pause, inspect, change and fork."""
