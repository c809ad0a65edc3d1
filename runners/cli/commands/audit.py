"""The command `nashgossip audit`."""

from typing import Annotated

import typer

from ..options import AsJson, Trusted
from ..terminal import terminal


def audit(
    directory: Annotated[
        str,
        typer.Argument(
            metavar="RUN",
            help="Directory or URL of a run on your data, or of one that kept its messages (--set audit.batches=20).",
        ),
    ],
    shadows: Annotated[
        int | None,
        typer.Option(
            help="Number of shadow games that calibrate the likelihood-ratio attack. 0 skips that attack. The default "
            "is 32 for a run with audit.batches, and otherwise 0."
        ),
    ] = None,
    seed: Annotated[int, typer.Option(help="Random seed of the audit.")] = 0,
    as_json: AsJson = False,
    modules: Trusted = None,
) -> None:
    """Measure privacy leakage with membership inference attacks.

    The attacks use the messages that players sent. Results go to audit.json and audit.html in the run's directory.
    """
    from ...audits.audit import audit_run
    from ...audits.page import audit_lines, write_audit
    from ...audits.seriousness import opening_lines
    from ...runs.showing.progress import ProgressDisplay

    with terminal(as_json=as_json) as term:
        with term.request():
            with ProgressDisplay(term.console) as progress:
                result = audit_run(directory, shadows=shadows, seed=seed, on_step=progress)
            files = write_audit(directory, result)
        finding, advice = opening_lines(result)
        term.say(finding, "bold")
        term.say(f"{advice}\n")
        for line in audit_lines(result):
            term.say(line)
        term.say(f"written: {', '.join(map(str, files))}")
        term.answer(result.figures())
