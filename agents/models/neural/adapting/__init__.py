"""The parts with which training adapts to the way in which a network is written."""
