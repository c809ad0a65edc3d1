"""The section `verifier`, which defines the filters on received rows."""
