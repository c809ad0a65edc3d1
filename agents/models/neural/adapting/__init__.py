"""The parts with which `TorchClassifier` adapts to the way in which a network is written."""
