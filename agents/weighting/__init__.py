"""The rules by which a player weights its private rows and its neighbours."""
