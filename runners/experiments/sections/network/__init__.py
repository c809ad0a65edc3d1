"""The section `network`, which defines the simulated network and its timetables."""
