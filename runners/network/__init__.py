"""The settings of the simulated network: links, durations, sites and timetables."""
