"""The command `nashgossip reproduce`."""

from typing import Annotated

import typer

from ..options import AsJson, Jobs, StudyOut
from ..terminal import terminal
from .study import study


def _claims(incomplete: str) -> list[str]:
    """Returns the names of the built-in claims that start with the given text, for shell completion."""
    from ...studies.definition.loading import claim_names

    return [name for name in claim_names() if name.startswith(incomplete)]


def reproduce(
    claim: Annotated[
        str | None,
        typer.Argument(
            help="Name of a built-in published claim. Omit it to list the claims.",
            autocompletion=_claims,
        ),
    ] = None,
    settings: Annotated[
        list[str] | None,
        typer.Option(
            "--set",
            metavar="KEY=VALUE",
            help="Override a key of the experiment or the study, such as scale=paper. Repeatable.",
        ),
    ] = None,
    jobs: Jobs = None,
    out: StudyOut = None,
    as_json: AsJson = False,
) -> None:
    """Test a published claim, and compare the claimed and measured results."""
    from ....topology import require_name
    from ...studies.definition.loading import claim_names

    if claim is None:
        for name, says in claim_names().items():
            typer.echo(f"{name:20s}{says}")
        return
    with terminal() as term, term.request():
        require_name("claim", claim, claim_names())
    study(claim, settings=settings, jobs=jobs, out=out, as_json=as_json)
