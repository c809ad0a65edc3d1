"""The metrics of one player: scores, gains and regret."""
