"""The sources of a game: their options, and the choice between a reader and an object that is given."""
