"""Readers of images and recordings, from folders, Parquet files and tables of paths."""
