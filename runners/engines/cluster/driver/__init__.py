"""What the driver does during a run: it places, starts, directs and observes the actors."""
