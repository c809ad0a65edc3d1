from .remote_rows import build_lean_game as build_lean_game
