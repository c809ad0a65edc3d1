"""The commands of the `nashgossip` program, one in each module.

Each command imports its dependencies when it is called, so that help texts and usage errors appear immediately.
"""
