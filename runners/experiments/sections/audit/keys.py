"""The keys of the section `audit`."""

from ..section import Section, key


class AuditSection(Section):
    """The settings that determine which messages a run stores for `nashgossip audit`."""

    batches: int = key(0, "The newest messages kept per sender for [membership inference](audit.md).", ge=0, le=1000)
    stride: int = key(1, "The interval between kept messages.", ge=1)
    canaries: int = key(0, "The number of rows planted in each player's data.", ge=0, le=10_000)
