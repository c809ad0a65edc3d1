"""The keys of the section `audit`."""

from pydantic import (
    Field,
)

from ..section import Section


class AuditSection(Section):
    """The settings that determine which messages a run stores for `nashgossip audit`.

    That command performs membership inference attacks on the stored messages.

    The run stores every `stride`-th batch that a sender publishes. `batches` is the number of newest stored batches
    that are kept. `canaries` is the number of artificial rows that are inserted into each player's private rows.
    """

    batches: int = Field(0, ge=0, le=1000)
    stride: int = Field(1, ge=1)
    canaries: int = Field(0, ge=0, le=10_000)
