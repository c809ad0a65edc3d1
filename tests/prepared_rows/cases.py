"""The experiments whose prepared rows are recorded, which cover each data source."""

from .sample_files import CLASSES, SCHEMA

ITEMS = f"{__package__}.sample_files:NamedItems"
BUDGET = {"privacy": {"epsilon": 4.0, "secret": False, "selection": 0}}
PLAIN = {"plain_split": True}
"""The setting with which stored runs keep their rows, for the cases whose rows repeat."""


def _table(file, **keys):
    return {"source": "table", "file": file, "label": "tree", **keys}


def _arrays(name, **keys):
    return {"source": "npz", "file": f"{name}.npz", "label": "y", **keys}


def _files(source, *files, **keys):
    return {"source": source, "players": {str(k): {"file": file} for k, file in enumerate(files)}, **keys}


def _split(kind, **options):
    return {"split": {"kind": kind, "options": options}}


def _model(kind, **options):
    return {"model": {"kind": kind, "options": options}}


CLINICS = [f"clinics/{k}.csv" for k in range(3)]
BOUNDED = BUDGET | _model("low-rank-mixture", bounds={"x": [-5, 5]})

TABLES = {
    **{file: {"data": _table(file)} for file in ("table.tsv.gz", "table.xlsx", "table.jsonl", "table.parquet")},
    **{file: {"data": _table(file)} for file in ("untidy.csv", "polish.csv", "pairs.csv")},
    "typed.parquet": {"data": _table("typed.parquet", drop=["tags"])},
    "labelled.dta": {"data": _table("labelled.dta")},
    "test share": {"data": _table("table.csv", test_share=0.2)},
    "test file": {"data": _table("table.csv", test={"file": "test.csv"})},
    "listed classes": {"data": _table("table.csv", classes=list(CLASSES), test={"file": "test.csv"})},
    "columns and kinds": {"data": _table("table.csv", drop=["ward"], options={"kinds": {"visits": "log"}})},
    "schema": {"data": _table("table.csv", schema=SCHEMA, test_share=0.2)},
    "budget": {"data": _table("table.csv", test_share=0.2), **BUDGET},
    "budget and schema": {"data": _table("table.csv", schema=SCHEMA, test_share=0.2), **BUDGET},
    "column of sites": {"data": _table("with-sites.csv", player="site", test_share=0.2)},
    "file per site": {"data": _files("table", *CLINICS, label="tree", test_share=0.2)},
    "file per site, listed classes": {"data": _files("table", *CLINICS, label="tree", classes=list(CLASSES))},
    "site without the label": {"data": _files("table", *CLINICS[:2], "unlabelled.csv", label="tree")},
    "site with an empty label": {"data": _files("table", *CLINICS[:2], "empty-label.csv", label="tree")},
    "read by the players": {
        "data": _files("table", *CLINICS, label="tree", where="players"),
        "play": {"runner": "ray"},
    },
    "family": {"data": _table("complete.csv"), "model": {"family": "class-conditional-product", "smoothing": 1.0}},
    "naive Bayes": {"data": _table("untidy.csv"), **_model("naive-bayes")},
    "model of numbers": {"data": _table("complete.csv", drop=["ward", "visits"]), **_model("gaussian-mixture")},
    "observed and missing": {
        "data": _table("table.csv", observed={"0": ["age", "tree"]}, missing={"1": {"ward": 0.3}})
    },
    "pool": {"data": _table("table.csv", pool=True, train_rows=15)},
    "paths of images": {"data": _table("paired.csv", encoders={"photo": None})},
}

ARRAYS = {
    **{name: {"data": _arrays(name)} for name in ("counts", "bits", "signed", "sparse-labels", "named-labels")},
    **{name: {"data": _arrays(name)} for name in ("views", "bytes", "channels-last", "parts")},
    "gaps": {"data": _arrays("gaps", test_share=0.2)},
    "gaps with a budget": {"data": _arrays("gaps", test_share=0.2), **BOUNDED},
    "test part": {"data": _arrays("parts", test={"part": "test"})},
    "test file": {"data": _arrays("real", test={"file": "real-test.npz"}, noise=0.1)},
    "budget": {"data": _arrays("real", test_share=0.2), **BOUNDED},
    "owners": {"data": _arrays("owners", player="owner", test_share=0.2)},
    "counts for naive Bayes": {"data": _arrays("counts"), **_model("naive-bayes")},
    "family": {
        "data": _arrays("bytes", options={"binarize": 0.5}),
        "model": {"family": "class-conditional-bernoulli", "smoothing": 1.0},
    },
    "label skew": {"data": _arrays("real", **_split("label", classes_per_player=2))},
    "Dirichlet": {"data": _arrays("real", **_split("dirichlet", concentration=0.5))},
    "quantity skew": {"data": _arrays("real", **_split("quantity", exponent=1.0))},
    "whole": {"data": _arrays("real", **_split("whole"))},
    "file per site": {"data": _files("npz", "real.npz", "two-classes.npz", "real-test.npz", label="y", test_share=0.2)},
    "sites with other kinds": {"data": _files("npz", "counts.npz", "bits.npz", "real.npz", label="y")},
    "sites with other scales": {
        "data": _files("npz", "bytes.npz", "pixels-as-floats.npz", "bytes.npz", label="y", **PLAIN)
    },
}

MEDIA = {
    "grey images": {"data": {"source": "images", "file": "photos", "test_share": 0.2}},
    "colour images": {"data": {"source": "images", "file": "sizes", "options": {"colour": True, "size": 8}}},
    "images with a budget": {"data": {"source": "images", "file": "photos", "test_share": 0.2}, **BUDGET},
    "folder per site": {"data": _files("images", "photos", "scans", "divided/test", test_share=0.2)},
    "folder without classes": {"data": _files("images", "photos", "scans", "photos/oak", **PLAIN)},
    "divided folder": {"data": {"source": "images", "file": "divided"}},
    "patches": {"data": {"source": "images", "file": "photos", "encoders": {"x": "patches"}}},
    "images in Parquet": {"data": {"source": "images", "file": "images.parquet", "label": "label"}},
    "recordings": {"data": {"source": "audio", "file": "sounds", "test_share": 0.2}},
    "folder of texts": {"data": {"source": "text", "file": "letters", "label": "folder", **PLAIN}, **_model("ngram")},
    "table of texts": {"data": {"source": "text", "file": "texts.csv", "label": "tree"}, **_model("ngram")},
    "a source for each player": {
        "data": {
            "label": "tree",
            "players": {
                "0": {"source": "npz", "file": "named-labels.npz", "label": "y"},
                "1": {"source": "images", "file": "photos", "variable": "photo"},
                "2": {"source": "audio", "file": "sounds", "variable": "sound", "unlabelled": "oak"},
            },
        }
    },
}

OTHERS = {
    "synthetic": {"data": {}, "model": {"family": "gaussian", "dimension": 2}},
    "digits": {"data": {"source": "digits", "test_share": 0.1}, **_model("low-rank-mixture")},
    "breast cancer": {"data": {"source": "breast-cancer"}, **_model("trees")},
    "breast cancer with a budget": {"data": {"source": "breast-cancer"}, **_model("trees"), **BUDGET},
    "torch": {
        "data": {
            "source": ITEMS,
            "players": {"0": {"classes": ["elm", "oak"]}, "default": {"classes": list(CLASSES)}},
        },
        **_model("low-rank-mixture"),
    },
}

EXPERIMENTS = {
    f"{group}: {name}": content
    for group, cases in {"table": TABLES, "arrays": ARRAYS, "media": MEDIA, "other": OTHERS}.items()
    for name, content in cases.items()
}

DRAFTS = {
    "table.csv": ["data.label=tree"],
    "with-sites.csv": ["data.label=tree"],
    "clinics": ["data.label=tree"],
    "paired.csv": ["data.label=tree"],
    "real.npz": [],
    "parts.npz": [],
    "channels-last.npz": [],
    "scans": [],
    "sizes": [],
    "divided": [],
    "images.parquet": [],
    "sounds": [],
}
"""The paths for `nashgossip run PATH`, with their settings."""

FIXED_SPLIT = ["data.holdout=0.2"]
"""The settings that keep the hashes of a draft independent of how it would divide its rows."""
