"""Chooses the keys of the section `data` for a layout, and explains each choice."""

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any, final

from ....games.data.errors import abridged, warn_misread
from ....games.data.preprocessing.columns.columns import key_of
from ....games.data.spec import ALL_FEATURES, FOLDER
from ....topology import require_name
from ....topology._support.input_files import Given, InputFile
from ....topology._support.notes import Note, Remedy
from ....topology._support.phrases import Detail
from ....topology._support.values.mappings import only
from ..default_models import DATA_ONLY
from ..experiment import ExperimentError
from ..files.loading import experiment_of
from ..sections.data.loading import load_groups
from .contents import Contents, Inspect, kind_of_object
from .file_kinds import MEDIA, Kind, kind_of
from .image_form import common_size, has_colour, needs_features, require_common_form
from .layout import FOLDERS_ARE_CLASSES, FOLDERS_ARE_SITES, Layout, class_names
from .roles import is_named_like_label, label_column, site_column
from .sites import Site
from .texts import choose_texts
from .withheld_labels import has_one_class, lack_of_labels

TEST_SHARE = 0.2

_NO_LABEL = Note(
    "assumed: there is no label, because no column or array is named like one; ",
    Remedy("data.label", "NAME"),
    " names one to predict",
)

_HELD_OUT = ("test", "validation")
"""The parts that can give the test rows, in order of preference."""

_WHOLE_SPLITS = ("iid", "dirichlet", "quantity")
"""The splits that leave no class out, so that the test rows of all sites together represent the data set."""

_SOURCES = {
    Kind.TABLE: "table",
    Kind.ARRAYS: "npz",
    Kind.PARQUET_IMAGES: "images",
    Kind.IMAGE: "images",
    Kind.AUDIO: "audio",
    Kind.TEXT: "text",
}


@final
class DataDraft:
    """The section `data` that reads a layout.

    Arguments:
        given: the keys of the section that the user has set. Nothing is assumed about these.
        inspect: the function that reads the contents of a file.
        private: whether a player has a privacy budget. The keys then depend on no single row, or the user is asked.
        pixels: whether a generator needs the pixels of photographs, and not their features.

    Attributes:
        keys: the chosen keys.
        amended: the keys that replace the user's, because arrays are left out or have other names.
        notes: lines on what was found and assumed.
    """

    def __init__(
        self, layout: Layout, given: Mapping[str, Any], inspect: Inspect, *, private: bool, pixels: bool
    ) -> None:
        self._keeps_pixels = pixels
        self.keys: dict[str, Any] = {"source": _SOURCES[layout.kind]}
        self.amended: dict[str, Any] = {}
        self.notes: list[str] = []
        self._layout = layout
        self._sites = layout.sites
        self._given = given
        self._inspect = inspect
        self._private = private
        self._tests = [path for site in layout.sites if (path := site.test or site.validation)]
        self._unlabelled_parts: list[str] = []
        for doubt in layout.doubts:
            warn_misread(doubt)
        self._name_files()
        if layout.kind in MEDIA:
            self._use_class_folders()
        else:
            self._choose_label()
            self._choose_site_column()
        self.notes += choose_texts(self.keys, given, private=private)
        self._choose_test_rows()
        self._hold_out_once()
        self._choose_image_form()
        self._drop_unlabelled_arrays()

    def listed_files(self, read: Collection[Path]) -> list[Path]:
        """Returns the images and recordings that are named in those tables of the layout that are `read`."""
        parts = {path for site in self._sites for path in (site.train, site.test, site.validation) if path}
        tables = [self._contents(path) for path in parts.intersection(read)]
        return [file for table in tables for column in table.paths.values() for file in column]

    def _contents(self, path: Path) -> Contents:
        return self._inspect(self._kind_of(path), path)

    def _kind_of(self, path: Path) -> Kind:
        if isinstance(path, Given):
            return kind_of_object(path)
        return (kind_of(path) if self._layout.separate else None) or self._layout.kind

    def _all_contents(self) -> list[Contents]:
        paths = dict.fromkeys([*(site.train for site in self._sites), *self._tests])
        return list(map(self._contents, paths))

    def _name_files(self) -> None:
        kind = self._layout.kind
        if len(self._sites) == 1:
            self.keys["file"] = _named(self._sites[0].train)
            place = self._sites[0].train
            self.notes.append(
                Detail(f"found: a table in {place}") if kind is Kind.TABLE else f"found: {kind} in {place}"
            )
        elif self._layout.separate:
            self.keys["players"] = {site.name: self._entry_of(site) for site in self._sites}
        else:
            self.keys["players"] = {site.name: {"file": _named(site.train)} for site in self._sites}
            self.notes.append(f"found: {kind} of {len(self._sites)} sites ({abridged(list(self.keys['players']), 6)})")

    def _entry_of(self, site: Site) -> dict[str, Any]:
        """Returns the keys of a separate source, with those of the user's choices of columns that apply to it."""
        entry: dict[str, Any] = {"source": _SOURCES[self._kind_of(site.train)], "file": _named(site.train)}
        names = self._contents(site.train).names
        everywhere = {name for other in self._sites for name in self._contents(other.train).names}
        choices = only(self._given, ("drop", "columns")) | only(self._given.get("options", {}), ("kinds",))
        for key, chosen in choices.items():
            if chosen:
                own = [name for name in chosen if require_name(f"column in {key},", key_of(name), everywhere) in names]
                entry[key] = only(chosen, own) if key == "kinds" else own
        if entry["source"] == "table":
            for name in filter(self._is_feature, self._contents(site.train).arrays):
                self._encode(name, None)  # The key shows that the experiment has arrays.
        return entry if site.test is None else {**entry, "test": {"file": _named(site.test)}}

    def _use_class_folders(self) -> None:
        for role in ("label", "player") if self._layout.kind is Kind.TEXT else ("label", "player", "group"):
            if self._given.get(role) not in (None, FOLDER, ALL_FEATURES):
                raise ExperimentError(
                    f"--{role} is {self._given[role]!r}, but folders of {self._layout.kind} have no columns; leave it "
                    "out, or pass a table with a column of paths relative to the table"
                )
        if self._given.get("player") and len(self._sites) == 1:
            raise ExperimentError(
                Note(
                    Remedy("data.player", FOLDER),
                    f" is given, but {self._sites[0].train} is only one site; arrange the files as SITE/FILE or "
                    "SITE/CLASS/FILE, or leave it out",
                )
            )
        classes = sorted({name for site in self._sites for name in class_names(site.train)})
        if self._layout.kind is Kind.TEXT:
            if classes:  # Sites may have different classes, or only one.
                self.keys["options"] = {"label": FOLDER}
                self.keys["classes"] = classes
        elif self._layout.nested or not classes:
            self._encode("x", None)  # With this key, files are read at any depth.
        if not classes:
            self.keys["label"] = None
            self.notes.append("assumed: there is no label; a subfolder for each class gives the files one")
            return
        if len(self._sites) > 1:
            remedy = Note("; ", FOLDERS_ARE_CLASSES, " takes the outer folders")
        else:
            remedy = Note("; ", FOLDERS_ARE_SITES, " takes them for sites without a label")
        self.notes.append(Note(f"assumed: the folders {abridged(classes, 6)} are the {len(classes)} classes", remedy))

    def _choose_label(self) -> None:
        if "label" in self._given:
            self.keys["label"] = self._given["label"]
        elif not any(is_named_like_label(name) for site in self._sites for name in self._contents(site.train).names):
            self.keys["label"] = None
            self.notes.append(_NO_LABEL)
        else:
            files = [site.train for site in (self._sites if self._layout.separate else self._sites[:1])]
            columns = {name: count for file in files for name, count in self._contents(file).columns.items()}
            place = "the data of the sites" if self._layout.separate else files[0]
            self.keys["label"] = label_column(place, columns, private=self._private)
            self.notes.append(
                Note(f"assumed: {self.keys['label']!r} is the label; ", Remedy("data.label"), " names another")
            )
        are_like_tables = len(self._sites) > 1 and self._layout.kind is Kind.TABLE and not self._layout.separate
        if are_like_tables and self.keys["label"] is not None:
            self._require_labelled_sites()

    def _require_labelled_sites(self) -> None:
        """Refuses a table without the label, which is more often a code book or half of a table than a site."""
        for site in self._sites:
            columns = list(self._contents(site.train).columns)
            has_own_settings = site.name in self._given.get("players", {})
            if key_of(str(self.keys["label"])) not in map(key_of, columns) and not has_own_settings:
                raise ExperimentError(
                    Note(
                        f"{site.train} has no column {self.keys['label']!r}, only {abridged(columns, 12)}; correct ",
                        Remedy("data.label"),
                        ", move the file away if it is not a site, or name its own label with ",
                        Remedy(f"data.players.{site.name}.label", "NAME"),
                        " (null if it has none)",
                    )
                )

    def _choose_site_column(self) -> None:
        if len(self._sites) > 1 and self._given.get("player"):
            raise ExperimentError(
                Note(
                    Remedy("data.player", self._given["player"]),
                    f" is given, but each of the {len(self._sites)} files is a site already; leave it out, or pass "
                    "one file with the rows of all sites",
                )
            )
        if len(self._sites) > 1 or self._given.keys() & {"player", "split"}:
            return
        file = self._sites[0].train
        columns = {name: values for name, values in self._contents(file).columns.items() if self._is_feature(name)}
        if column := site_column(file, columns, private=self._private):
            self.keys["player"] = column
            self.notes.append(
                Note(f"assumed: {column!r} names the sites; ", Remedy("data.player", None), " simulates sites instead")
            )

    def _choose_test_rows(self) -> None:
        if "test" in self._given or (self._layout.separate and self._tests):
            return
        part = self._test_part()
        if "test_share" in self._given:
            return
        own = "each site's own " if len(self._sites) > 1 else "the "
        files = self._tests = self._test_files()
        if len(set(files)) == 1:
            self.keys["test"] = {"file": _named(files[0])}
            self.notes.append(f"test rows: {files[0]}")
        elif files:
            for site, file in zip(self._sites, files, strict=True):
                self.keys["players"][site.name]["test"] = {"file": _named(file)}
            self.notes.append(f"test rows: each site's own, such as {files[0]}")
        elif part:
            self.keys["test"] = {"part": part}
            self.notes.append(f"test rows: {own}{part} arrays")
        else:
            self.keys["test_share"] = TEST_SHARE
            self.notes.append(f"test rows: a random {100 * TEST_SHARE:.0f} % of the rows, on which no player trains")

    def _hold_out_once(self) -> None:
        """Lets each site's test rows serve as its held-out rows, if the split gives every row to one site."""
        split = self._given.get("split", {})
        divides_all_rows = split.get("kind", "iid") in _WHOLE_SPLITS and "rows" not in split.get("options", {})
        if {**self.keys, **self._given}.get("test_share") and divides_all_rows and "holdout" not in self._given:
            self.keys["holdout"] = "test"

    def _test_files(self) -> list[Path]:
        """Returns the test file of each site, or nothing if they cannot be scored. A note then gives the reason."""
        files = self._labelled_files()
        if len(set(files)) > 1 and self._infers_columns() and (conflict := self._conflict_of_tables()):
            if self._private:
                raise ExperimentError(
                    Note(
                        f"the sites' test tables cannot be used, because {conflict}; under a privacy budget single "
                        "rows must not decide this, so add ",
                        Remedy("data.schema", "FILE"),
                        ", or ",
                        Remedy("data.test_share", TEST_SHARE),
                    )
                )
            self.notes.append(f"not used: the sites' test tables, because {conflict}")
            return []
        return files

    def _labelled_files(self) -> list[Path]:
        """Returns each site's test file, or else its validation file, provided that all of these have labels."""
        for part in _HELD_OUT:
            files = [file for site in self._sites if (file := site.held_out(part))]
            if files and self._has_labels(f"the {part} files", {str(file): self._labels(file) for file in files}):
                return files
        return []

    def _test_part(self) -> str | None:
        """Returns the part of the sites' arrays that can be scored, and records the parts that cannot."""
        labelled = []
        for part in _HELD_OUT:
            found = {site.train: self._contents(site.train).parts.get(part) for site in self._sites}
            if not all(found.values()):
                continue
            labels = {f"the {part} part of {file}": self._labels(file, part) for file in found}
            if self._has_labels(f"the {part} arrays", labels):
                labelled.append(part)
            else:
                self._unlabelled_parts.append(part)
        return next(iter(labelled), None)

    def _labels(self, path: Path, part: str | None = None) -> frozenset[str]:
        """Returns the distinct labels of a file, of one part of its arrays, or of a folder of class folders."""
        if self._layout.kind in MEDIA:
            return frozenset(class_names(path))
        contents = self._contents(path)
        label = str(self.keys["label"])
        stems = {stored: name for name, stored in contents.arrays.items()}
        return (contents if part is None else contents.parts[part]).values_of(stems.get(label, label))

    def _has_labels(self, title: str, labels: Mapping[str, frozenset[str]]) -> bool:
        """Returns whether held-out parts can be scored, and adds a note if not. `labels` has the labels of each."""
        label = self.keys.get("label", "class")
        if label is None:
            return True
        training = [self._labels(site.train) for site in self._sites]
        values = frozenset[str]().union(*labels.values())
        for name, own in labels.items():
            # Without the training labels, only the other sites show that a single class is no placeholder.
            compared = values if self._private and own else own
            if lack := lack_of_labels(label, compared, training, private=self._private):
                self.notes.append(f"not used: {title}, because {name} {lack}")
                return False
        if has_one_class(values) and self._layout.kind not in MEDIA:
            warn_misread(
                Note(
                    f"all rows of {title} have the same {label!r}; if that is a placeholder, add ",
                    Remedy("data.test_share", TEST_SHARE),
                    " to score a share of the training rows instead",
                )
            )
        return True

    def _drop_unlabelled_arrays(self) -> None:
        """Leaves out the arrays of parts without labels, because the loader takes the classes from all parts."""
        if not self._unlabelled_parts:
            return
        first = self._contents(self._sites[0].train)
        dropped = [name for part in self._unlabelled_parts for name in first.parts[part].arrays.values()]
        self.amended["drop"] = [*self._given.get("drop", ()), *dropped]
        if first.parts.keys() - set(self._unlabelled_parts) != {"train"}:
            return
        # Without other parts, the loader keeps the names of the arrays whole.
        keys = {**self.keys, **self._given}
        for role in ("label", "player", "group"):
            if keys.get(role) in first.arrays:
                self.amended[role] = first.arrays[keys[role]]
        if encoders := {**self.keys.get("encoders", {}), **self._given.get("encoders", {})}:
            self.amended["encoders"] = {first.arrays.get(name, name): one for name, one in encoders.items()}

    def _infers_columns(self) -> bool:
        lists_files = any(own.paths for own in self._all_contents())
        return self._layout.kind is Kind.TABLE and not lists_files and "schema" not in self._given

    def _conflict_of_tables(self) -> str | None:
        """Returns why the sites' tables cannot each be read on its own, which a test table for each site implies."""
        given = self._given.get("players", {})
        entries = {
            name: {"source": "table", **own, **given.get(name, {})} for name, own in self.keys["players"].items()
        }
        data = {**self.keys, **self._given, "players": entries}
        try:
            load_groups(experiment_of({**DATA_ONLY, "data": data}), list(entries.values()))
        except ExperimentError as error:
            return str(error)
        return None

    def _choose_image_form(self) -> None:
        for site in self._sites if self._layout.separate else self._sites[:1]:
            self._choose_form_of(self._contents(site.train))
        self.notes = list(dict.fromkeys(self.notes))

    def _choose_form_of(self, contents: Contents) -> None:
        for column in filter(self._is_feature, contents.paths):
            self._encode(column, None)
            self.notes.append(
                Note(
                    f"assumed: the files that {column!r} names are the data; ",
                    Remedy("data.drop"),
                    " leaves a column out",
                )
            )
        for array, shape in contents.byte_shapes.items():
            if needs_features(shape) and self._is_feature(array):
                self._use_patches(array)
        if variables := list(filter(self._is_feature, contents.images)):
            self._choose_decoding(variables)

    def _choose_decoding(self, variables: list[str]) -> None:
        """Chooses the size and the colour of image files. All sites and the test rows need the same."""
        given = self._given.get("options", {})
        images = [image for own in self._all_contents() for name in variables for image in own.images.get(name, ())]
        if self._private:
            require_common_form(images, given)
        options: dict[str, Any] = {"colour": given.get("colour", has_colour(images))}
        if "size" not in given and (size := common_size(images)):
            options["size"] = size
            self.notes.append(
                Note(
                    f"assumed: {size} × {size} pixels suffice; ", Remedy("data.options.size", "N"), " resizes to N × N"
                )
            )
        self.keys["options"] = options
        if options["colour"]:
            for name in variables:
                self._use_patches(name)

    def _use_patches(self, variable: str) -> None:
        """Makes the players exchange features, because the default model is inaccurate on the pixels of photographs."""
        wants_pixels = self._keeps_pixels or "binarize" in self._given.get("options", {})
        if "encoders" in self._given or wants_pixels:
            return
        self._encode(variable, "patches")
        self.notes.append(
            Note(
                "assumed: the images are photographs, so players exchange features of patches; ",
                Remedy(f"data.encoders.{variable}", None),
                " exchanges pixels",
            )
        )

    def _encode(self, variable: str, encoder: str | None) -> None:
        self.keys.setdefault("encoders", {})[variable] = encoder

    def _is_feature(self, column: str) -> bool:
        """Returns whether a column is neither the label, the group nor left out by the user."""
        excluded = [self.keys.get("label") or "", self._given.get("group") or "", *self._given.get("drop", ())]
        kept = self._given.get("columns") or [column]
        return key_of(column) in set(map(key_of, kept)) - set(map(key_of, excluded))


def _named(file: InputFile) -> str:
    """Returns the value of a key that names a file, or that holds an object."""
    return file if isinstance(file, Given) else str(file)
