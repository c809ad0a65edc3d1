"""The library of built-in experiments and studies."""

from importlib import resources

_YAML = ".yaml"
_KEY = "description: "


def built_in_names(folder: str) -> dict[str, str]:
    """Returns a mapping from the name of each built-in experiment or study to its description, sorted by name.

    `folder` is `experiments` or `studies`.

    >>> built_in_names("experiments")["ring"]
    'A minimal game of ten players on a ring.'
    """
    texts = {name: built_in_text(folder, name) for name in built_in_list(folder)}
    return {  # built-in files keep the description on one line
        name: next(line.removeprefix(_KEY) for line in text.splitlines() if line.startswith(_KEY))
        for name, text in texts.items()
    }


def built_in_list(folder: str) -> list[str]:
    """Returns the sorted names of the built-in `experiments` or `studies`, without reading any file."""
    entries = resources.files("nashgossip.runners").joinpath(folder, "library").iterdir()
    return sorted(entry.name.removesuffix(_YAML) for entry in entries if entry.name.endswith(_YAML))


def built_in_text(folder: str, name: str) -> str:
    """Returns the YAML text of a built-in experiment or study."""
    return resources.files("nashgossip.runners").joinpath(folder, "library", f"{name}{_YAML}").read_text("utf-8")
