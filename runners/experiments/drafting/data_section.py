"""Chooses the keys of the section `data` for a layout, and explains each choice."""

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any, final

from ....games.data.errors import abridged
from ....games.data.preprocessing.columns.columns import key_of
from ....games.data.spec import ALL_FEATURES, FOLDER
from ....topology import require_name
from ....topology._support.input_files import Given, InputFile
from ....topology._support.notes import Note, Remedy
from ....topology._support.phrases import Detail
from ....topology._support.values.mappings import only
from ..experiment import ExperimentError
from .contents import Contents, Inspect, kind_of_object
from .file_kinds import MEDIA, Kind
from .held_out import choose_held_out
from .image_form import choose_image_form
from .layout import FOLDERS_ARE_CLASSES, FOLDERS_ARE_SITES, Layout
from .roles import features, label_column, site_column
from .sites import Site
from .texts import choose_texts

TEST_SHARE = 0.2

_WHOLE_SPLITS = ("iid", "dirichlet", "quantity")
"""The splits that leave no class out, so that the test rows of all sites together represent the data set."""

_KEY_AND_LABEL = 2
"""The number of columns of a submission or a lookup table."""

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
        model: the user's section `model`, whose generator may need the pixels of photographs.

    Attributes:
        keys: the chosen keys.
        notes: lines on what was found and assumed.
    """

    def __init__(
        self, layout: Layout, given: Mapping[str, Any], inspect: Inspect, *, private: bool, model: Any
    ) -> None:
        self.keys: dict[str, Any] = {"source": _SOURCES[layout.kind]}
        self.notes: list[str] = []
        self._layout = layout
        self._sites = layout.sites
        self._given = given
        self._inspect = inspect
        self._private = private
        self._training = [self._contents(site.train) for site in layout.sites]
        self._name_files()
        if layout.kind in MEDIA:
            self._use_class_folders()
        else:
            self._choose_label()
            self._choose_site_column()
        self._choose_test_rows()
        if any(own.arrays or own.paths or own.images for own in self._training):
            tests = [self._contents(path) for site in self._sites if (path := site.test or site.validation)]
            self.notes += choose_image_form(self.keys, given, self._training + tests, model, private=private)
        self.notes += choose_texts(self.keys, given, private=private)

    def listed_files(self, read: Collection[Path]) -> list[Path]:
        """Returns the images and recordings that are named in those tables of the layout that are `read`."""
        parts = [path for site in self._sites for path in (site.train, site.test, site.validation)]
        return [file for path in read if path in parts for file in self._contents(path).listed]

    def _contents(self, path: InputFile) -> Contents:
        return self._inspect(self._kind_of(path), path)

    def _kind_of(self, path: InputFile) -> Kind:
        return kind_of_object(path) if isinstance(path, Given) else self._layout.kind

    def _name_files(self) -> None:
        kind = self._layout.kind
        if len(self._sites) == 1:
            place = self.keys["file"] = _named(self._sites[0].train)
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
        contents = self._contents(site.train)
        everywhere = {name for own in self._training for name in own.names}
        choices = only(self._given, ("drop", "columns")) | only(self._given.get("options", {}), ("kinds",))
        for key, chosen in choices.items():
            if chosen:
                own = [
                    one
                    for one in chosen
                    if require_name(f"column in {key},", key_of(one), everywhere) in contents.names
                ]
                entry[key] = only(chosen, own) if key == "kinds" else own
        if entry["source"] == "table":
            for name in features(contents.arrays, self._given):
                self.keys.setdefault("encoders", {})[name] = None  # The key shows that the experiment has arrays.
        if site.test:
            entry["test"] = {"file": _named(site.test)}
        return entry

    def _use_class_folders(self) -> None:
        kind = self._layout.kind
        for role in ("label", "player") if kind is Kind.TEXT else ("label", "player", "group"):
            if self._given.get(role) not in (None, FOLDER, ALL_FEATURES):
                raise ExperimentError(
                    f"--{role} is {self._given[role]!r}, but folders of {kind} have no columns; leave it out, or pass "
                    "a table with a column of paths relative to the table"
                )
        classes = sorted({name for own in self._training for name in own.columns[FOLDER]})
        lacks_sites = self._given.get("player") and len(self._sites) == 1
        if lacks_sites or (self._given.get("label") and not classes):
            raise ExperimentError(
                Note(
                    FOLDERS_ARE_SITES if lacks_sites else FOLDERS_ARE_CLASSES,
                    f" is given, but {self._sites[0].train} has no such folders; arrange the files as SITE/FILE, "
                    "CLASS/FILE or SITE/CLASS/FILE, or leave it out",
                )
            )
        self.keys["label"] = FOLDER if classes else None
        if not classes:
            self.notes.append("assumed: there is no label; a subfolder for each class gives the files one")
            return
        if kind is Kind.TEXT:  # Sites may have different classes, or only one.
            self.keys |= {"options": {"label": FOLDER}, "classes": classes}
        remedy = Note(FOLDERS_ARE_SITES, " takes them for sites without a label")
        if len(self._sites) > 1:
            remedy = Note(FOLDERS_ARE_CLASSES, " takes the outer folders")
        self.notes.append(Note(f"assumed: the folders {abridged(classes, 6)} are the {len(classes)} classes; ", remedy))

    def _choose_label(self) -> None:
        if "label" in self._given:
            label = self._given["label"]
        elif label := label_column(self._training, private=self._private):
            self.notes.append(Note(f"assumed: {label!r} is the label; ", Remedy("data.label"), " names another"))
        else:
            self.notes.append(
                Note(
                    "assumed: there is no label, because no column or array is named like one; ",
                    Remedy("data.label", "NAME"),
                    " names one to predict",
                )
            )
        self.keys["label"] = label
        if label and len(self._sites) > 1 and self._layout.kind is Kind.TABLE and not self._layout.separate:
            self._require_sites(label)

    def _require_sites(self, label: str) -> None:
        """Refuses a table without the label or the features, which is more often a code book or a submission."""
        widest = max(len(own.names) for own in self._training)
        for site, own in zip(self._sites, self._training, strict=True):
            is_narrow = len(own.names) <= _KEY_AND_LABEL < widest and not isinstance(site.train, Given)
            if (is_narrow or key_of(label) not in own.names) and site.name not in self._given.get("players", {}):
                raise ExperimentError(
                    Note(
                        f"{site.train} has only the columns {abridged(list(own.columns), 12)}, expected {label!r} and "
                        "features; correct ",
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
        if column := site_column(self._training[0], {**self.keys, **self._given}, private=self._private):
            self.keys["player"] = column
            self.notes.append(
                Note(f"assumed: {column!r} names the sites; ", Remedy("data.player", None), " simulates sites instead")
            )

    def _choose_test_rows(self) -> None:
        has_files = any(site.test or site.validation for site in self._sites)
        is_chosen = bool(self._given.keys() & {"test", "test_share"}) or (self._layout.separate and has_files)
        if not is_chosen and (has_files or self._training[0].parts):
            is_chosen, notes = choose_held_out(self.keys, self._given, self._sites, self._contents)
            self.notes += notes
        if not is_chosen:
            self.keys["test_share"] = TEST_SHARE
            self.notes.append(f"test rows: a random {100 * TEST_SHARE:.0f} % of the rows, on which no player trains")
        # Each site's test rows serve as its held-out rows too, if the split gives every row to one site.
        split = self._given.get("split", {})
        divides_all_rows = split.get("kind", "iid") in _WHOLE_SPLITS and "rows" not in split.get("options", {})
        if {**self.keys, **self._given}.get("test_share") and divides_all_rows and "holdout" not in self._given:
            self.keys["holdout"] = "test"


def _named(file: InputFile) -> str:
    """Returns the value of a key that names a file, or that holds an object."""
    return file if isinstance(file, Given) else str(file)
