"""Finds, before the first trial, what a study asks for but cannot get."""
