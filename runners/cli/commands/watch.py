"""The command `nashgossip watch`."""

from typing import Annotated

import typer

from ..terminal import terminal


def watch(
    directory: Annotated[str, typer.Argument(metavar="RUN", help="Directory or URL of a run that has started.")],
    port: Annotated[int, typer.Option(min=0, max=65535, help="Port to listen on. 0 chooses a free port.")] = 0,
    host: Annotated[str, typer.Option(help="Host name or IP address to listen on.")] = "127.0.0.1",
    allowed: Annotated[
        list[str] | None,
        typer.Option(
            "--allow-host",
            metavar="NAME",
            help="Also accept requests for this host name, such as that of a proxy. Repeatable.",
        ),
    ] = None,
    until_end: Annotated[bool, typer.Option("--until-end", help="Stop once the run has ended.")] = False,
) -> None:
    """Serve a live dashboard of a run. Press Ctrl-C to stop the server."""
    from ...reports.live import watch_run

    with terminal() as term, term.request():

        def on_start(address: str) -> None:
            term.say(f"watch: {address}")

        watch_run(directory, host=host, port=port, hosts=allowed or (), until_end=until_end, on_start=on_start)
