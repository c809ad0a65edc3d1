"""The public benchmark: a fixed suite of studies that compares methods on the same tasks."""

__all__: list[str] = []
