"""Loads one table file, or several as parts of one table, as the pipeline does."""

from nashgossip.games.data.sources.tables import cells_of, dataset_of_cells, datasets_of_cells


def load_table(file, label=None, *, header=None, encoding=None, sheet=None, **options):
    cells = cells_of({"file": file, "header": header, "encoding": encoding, "sheet": sheet, **options})
    return dataset_of_cells(cells, label, **options)


def load_tables(files):
    return datasets_of_cells([cells_of(one) for one in files], files)
