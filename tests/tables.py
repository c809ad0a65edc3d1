"""Loads several files as parts of one table, as the pipeline does for the files of sites."""

from nashgossip.games.data.readers.tables.table import cells_of, datasets_of_cells


def load_tables(files):
    return datasets_of_cells([cells_of(one) for one in files], files)
