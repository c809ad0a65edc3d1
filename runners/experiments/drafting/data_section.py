"""Chooses the keys of the section `data` for a layout, and explains each choice."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, final

from ....games.data.errors import abridged
from ....games.data.preprocessing.columns.columns import key_of
from ..experiment import ExperimentError
from ..files.loading import experiment_of
from ..sections.data.loading import load_groups
from .contents import contents_of
from .file_kinds import MEDIA, Kind
from .image_form import common_size, has_colour, needs_features
from .layout import FOLDER, Layout, class_names
from .roles import label_column, site_column

TEST_SHARE = 0.2

_SOURCES = {
    Kind.TABLE: "table",
    Kind.ARRAYS: "npz",
    Kind.PARQUET_IMAGES: "images",
    Kind.IMAGE: "images",
    Kind.AUDIO: "audio",
}


@final
class DataDraft:
    """The section `data` that reads a layout.

    Arguments:
        given: the keys of the section that the user has set. Nothing is assumed about these.

    Attributes:
        keys: the chosen keys.
        notes: lines on what was found and assumed.
    """

    def __init__(self, layout: Layout, given: Mapping[str, Any]) -> None:
        self.keys: dict[str, Any] = {"source": _SOURCES[layout.kind]}
        self.notes: list[str] = []
        self._layout = layout
        self._sites = layout.sites
        self._given = given
        paths = dict.fromkeys(path for site in layout.sites for path in (site.train, site.test) if path)
        self._contents = {path: contents_of(layout.kind, path, self._options_of(path)) for path in paths}
        self._name_files()
        if layout.kind in MEDIA:
            self._use_class_folders()
        else:
            self._choose_label()
            self._choose_site_column()
        self._choose_test_rows()
        self._choose_image_form()

    def _options_of(self, path: Path) -> dict[str, Any]:
        """Returns the user's `data.options`, with the `columns` and `drop` that apply to a file."""
        options = self._given.get("options", {})
        site = next((site for site in self._sites if site.train == path), None)
        if site is None:  # A test table may have any number of further columns.
            return {**options, "columns": ()}
        players = self._given.get("players", {})
        settings = {**self._given, **options, **players.get("default", {}), **players.get(site.name, {})}
        return {**options, "columns": settings.get("columns"), "drop": settings.get("drop")}

    def _name_files(self) -> None:
        kind = self._layout.kind
        if len(self._sites) == 1:
            self.keys["file"] = str(self._sites[0].train)
            self.notes.append(f"found: {'a table' if kind is Kind.TABLE else kind} in {self._sites[0].train}")
        else:
            self.keys["players"] = {site.name: {"file": str(site.train)} for site in self._sites}
            self.notes.append(f"found: {kind} of {len(self._sites)} sites ({abridged(list(self.keys['players']), 6)})")
        if self._layout.unused:
            self.notes.append(f"not used: {abridged(list(map(str, self._layout.unused)), 4)}")

    def _use_class_folders(self) -> None:
        for role in ("label", "player"):
            if self._given.get(role) not in (None, FOLDER):
                raise ExperimentError(
                    f"--{role} is {self._given[role]!r}, but folders of {self._layout.kind} have no columns; leave it "
                    "out, or pass a table with a column of paths relative to the table"
                )
        if self._given.get("player") and len(self._sites) == 1:
            raise ExperimentError(
                f"--player is {FOLDER}, but the folders in {self._sites[0].train} have no classes; arrange the files "
                "as SITE/CLASS/FILE, or leave it out"
            )
        if self._given.get("label"):
            self._encode("x", None)  # With this key, the subfolders of a class are read too.
        classes = sorted({name for site in self._sites for name in class_names(site.train)})
        self.notes.append(f"assumed: the folders {abridged(classes, 6)} are the {len(classes)} classes")

    def _choose_label(self) -> None:
        if "label" in self._given:
            self.keys["label"] = self._given["label"]
        else:
            file = self._sites[0].train
            self.keys["label"] = label_column(file, self._contents[file].columns)
            self.notes.append(f"assumed: {self.keys['label']!r} is the label; --label names another")
        if len(self._sites) > 1 and self._layout.kind is Kind.TABLE and self.keys["label"] is not None:
            self._require_labelled_sites()

    def _require_labelled_sites(self) -> None:
        """Refuses a table without the label, which is more often a code book or half of a table than a site."""
        for site in self._sites:
            columns = list(self._contents[site.train].columns)
            has_own_settings = site.name in self._given.get("players", {})
            if key_of(str(self.keys["label"])) not in map(key_of, columns) and not has_own_settings:
                raise ExperimentError(
                    f"{site.train} has no column {self.keys['label']!r}, only {abridged(columns, 12)}; correct "
                    "--label, move the file away if it is not a site, or name its own label with "
                    f"--set 'data.players.{site.name}.label=NAME' (null if it has none)"
                )

    def _choose_site_column(self) -> None:
        if len(self._sites) > 1 and self._given.get("player"):
            raise ExperimentError(
                f"--player is {self._given['player']!r}, but each of the {len(self._sites)} files is a site already; "
                "leave it out, or pass one file with the rows of all sites"
            )
        if len(self._sites) > 1 or self._given.keys() & {"player", "split"}:
            return
        file = self._sites[0].train
        columns = {name: values for name, values in self._contents[file].columns.items() if self._is_feature(name)}
        if column := site_column(file, columns):
            self.keys["player"] = column
            self.notes.append(f"assumed: {column!r} names the sites; --set data.player=null simulates sites instead")

    def _choose_test_rows(self) -> None:
        if self._given.keys() & {"test", "test_share"}:
            return
        own = "each site's own " if len(self._sites) > 1 else "the "
        files = self._test_files()
        if len(set(files)) == 1:
            self.keys["test"] = {"file": str(files[0])}
            self.notes.append(f"test rows: {files[0]}")
        elif files:
            for site in self._sites:
                self.keys["players"][site.name]["test"] = {"file": str(site.test)}
            self.notes.append(f"test rows: each site's own, such as {files[0]}")
        elif part := self._test_part():
            self.keys["test"] = {"part": part}
            self.notes.append(f"test rows: {own}{part} arrays")
        else:
            self.keys["test_share"] = TEST_SHARE
            self.notes.append(f"test rows: a random {100 * TEST_SHARE:.0f} % of the rows, on which no player trains")

    def _test_files(self) -> list[Path]:
        """Returns the test file of each site, or nothing if they cannot be scored. A note then gives the reason."""
        files = [site.test for site in self._sites if site.test]
        if len(set(files)) > 1 and self._infers_columns() and (conflict := self._conflict_of_tables()):
            self.notes.append(f"not used: the sites' test tables, because {conflict}")
            return []
        if self.keys.get("label") is None:
            return files
        for file in files:
            filled = [key_of(name) for name, values in self._contents[file].columns.items() if values]
            if key_of(str(self.keys["label"])) not in filled:
                self.notes.append(f"not used: the test files, because {file} has no {self.keys['label']!r}")
                return []
        return files

    def _infers_columns(self) -> bool:
        lists_files = any(own.paths for own in self._contents.values())
        return self._layout.kind is Kind.TABLE and not lists_files and "schema" not in self._given

    def _conflict_of_tables(self) -> str | None:
        """Returns why the sites' tables cannot each be read on its own, which a test table for each site implies."""
        given = self._given.get("players", {})
        entries = {
            name: {"source": "table", **own, **given.get(name, {})} for name, own in self.keys["players"].items()
        }
        data = {**self.keys, **self._given, "players": entries}
        probe = {"name": "sites", "data": data, "topology": {"generator": "complete"}, "model": {"kind": "trees"}}
        try:
            load_groups(experiment_of(probe), list(entries.values()))
        except ExperimentError as error:
            return str(error)
        return None

    def _test_part(self) -> str | None:
        for part in ("test", "validation"):
            if all(part in self._contents[site.train].parts for site in self._sites):
                return part
        return None

    def _choose_image_form(self) -> None:
        first = self._contents[self._sites[0].train]
        for column in filter(self._is_feature, first.paths):
            self._encode(column, None)
            self.notes.append(f"assumed: the files that {column!r} names are the data; --drop leaves a column out")
        for array, shape in first.byte_shapes.items():
            if needs_features(shape) and self._is_feature(array):
                self._use_patches(array)
        if variables := list(filter(self._is_feature, first.images)):
            self._choose_decoding(variables)

    def _choose_decoding(self, variables: list[str]) -> None:
        """Chooses the size and the colour of image files. All sites and the test rows need the same."""
        given = self._given.get("options", {})
        images = [image for own in self._contents.values() for name in variables for image in own.images.get(name, ())]
        options: dict[str, Any] = {"colour": given.get("colour", has_colour(images))}
        if "size" not in given and (size := common_size(images)):
            options["size"] = size
            self.notes.append(f"assumed: {size} × {size} pixels suffice; --set data.options.size=N resizes to N × N")
        self.keys["options"] = options
        if options["colour"]:
            for name in variables:
                self._use_patches(name)

    def _use_patches(self, variable: str) -> None:
        """Makes the players exchange features, because the default model is inaccurate on the pixels of photographs."""
        wants_pixels = "binarize" in self._given.get("options", {})
        if "encoders" in self._given or wants_pixels:
            return
        self._encode(variable, "patches")
        self.notes.append(
            "assumed: the images are photographs, so players exchange features of patches; "
            f"--set 'data.encoders.{variable}=null' exchanges pixels"
        )

    def _encode(self, variable: str, encoder: str | None) -> None:
        self.keys.setdefault("encoders", {})[variable] = encoder

    def _is_feature(self, column: str) -> bool:
        """Returns whether a column is neither the label nor left out by the user."""
        excluded = [self.keys.get("label") or "", *self._given.get("drop", ())]
        kept = self._given.get("columns") or [column]
        return key_of(column) in set(map(key_of, kept)) - set(map(key_of, excluded))
