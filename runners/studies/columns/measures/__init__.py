"""The built-in measures of a study, which compute columns of its table from a finished trial."""
