"""The check of the Nash condition at one player, which is that it generates its own training mixture."""
