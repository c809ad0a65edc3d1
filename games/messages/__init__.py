"""How the rows of a message are drawn, rounded and encoded."""
