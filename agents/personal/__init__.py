"""The personal model of a player, which learns from its private rows and messages and never sends anything."""
