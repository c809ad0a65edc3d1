"""What all layers need: plug-ins, parsing of text and time, units, and the limits of the machine."""
