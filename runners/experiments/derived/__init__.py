"""The settings that follow from the models, the data and the graph if an experiment leaves them out."""
