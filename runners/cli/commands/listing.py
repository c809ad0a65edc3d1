"""The command `nashgossip list`."""

import typer

from ...experiments.files.built_in import built_in_names


def list_experiments() -> None:
    """List the built-in experiments and studies."""
    for name, description in built_in_names("experiments").items():
        typer.echo(f"{name:21s} {description}")
    typer.echo("\nStudies, for `nashgossip study`:")
    for name, description in built_in_names("studies").items():
        typer.echo(f"{name:21s} {description}")
