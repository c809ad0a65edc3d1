"""Writes small, seeded files of every data source, with cells and layouts that are hard to read."""

import io
import wave

import numpy as np
import pandas as pd
from PIL import Image

CLASSES = ("ash", "elm", "oak")

SCHEMA = {
    "columns": {
        "ward": {"kind": "categorical", "categories": ["east", "south", "west"]},
        "age": {"kind": "real", "bounds": [0, 120], "decimals": 1, "gaps": True},
        "visits": {"kind": "count", "bounds": [0, 60]},
        "tree": {"kind": "categorical", "categories": list(CLASSES)},
    }
}


def write_samples(folder):
    """Writes all files into an empty folder."""
    for write in (_tables, _untidy_tables, _arrays, _images, _texts, _recordings):
        write(folder, np.random.default_rng(0))


def _table(rng, n, classes=CLASSES):
    tree = np.resize(classes, n)
    age = (40 + 9 * rng.normal(size=n)).round(1)
    age[::11] = np.nan
    return pd.DataFrame(
        {"ward": rng.choice(["east", "south", "west"], n), "age": age, "visits": rng.poisson(14, n), "tree": tree}
    )


def _tables(folder, rng):
    table = _table(rng, 90)
    table.to_csv(folder / "table.csv", index=False)
    table.to_csv(folder / "table.tsv.gz", sep="\t", index=False)
    table.to_excel(folder / "table.xlsx", index=False)
    table.to_json(folder / "table.jsonl", orient="records", lines=True)
    table.to_parquet(folder / "table.parquet", index=False)
    table.dropna().to_csv(folder / "complete.csv", index=False)
    table.assign(site=np.repeat(["north", "mid", "far"], 30)).to_csv(folder / "with-sites.csv", index=False)

    clinics = folder / "clinics"
    clinics.mkdir()
    for k, classes in enumerate([CLASSES, CLASSES[:2], CLASSES[1:]]):
        _table(rng, 40, classes).to_csv(clinics / f"{k}.csv", index=False)
    _table(rng, 40).drop(columns="tree").to_csv(folder / "unlabelled.csv", index=False)
    _table(rng, 40).assign(tree=None).to_csv(folder / "empty-label.csv", index=False)
    _table(rng, 12).assign(visits=np.resize([9, 14], 12)).to_csv(folder / "test.csv", index=False)


def _untidy_tables(folder, rng):
    n = 120
    days = pd.Timestamp("2021-03-01") + pd.to_timedelta(rng.integers(700, size=n), "D")
    dose = rng.normal(50, 5, n).round(1).astype(str)
    dose[::5] = "N"
    untidy = _table(rng, n).assign(
        idcode=rng.permutation(n) * 7 + 1000,
        zip_code=rng.choice(np.arange(10_000, 10_015), n),
        dose=dose,
        stage=rng.choice([f"{k}a" for k in range(1, 14)], n),
        weight=[f"{x:.1f} kg" for x in rng.normal(70, 9, n)],
        admitted=days.strftime("%Y%m%d"),
        left=days.strftime("%d%b%Y").str.upper(),
        called=days.strftime("%Y-%m-%d 10:30:00 CET"),
        tablet=rng.choice(["5 mg", "10 mg"], n),
        version=2.5,
    )
    untidy.to_csv(folder / "untidy.csv")
    towns = _table(rng, 60).assign(ward=np.resize(["Łódź", "Kraków", "Gdańsk", "Poznań"], 60))
    towns.to_csv(folder / "polish.csv", sep=";", decimal=",", encoding="cp1250", index=False)
    pairs = [f"{rng.integers(20, 70)},{k % 2}" for k in range(60)]
    (folder / "pairs.csv").write_text("\n".join(["age,tree", *pairs, ""]))

    typed = _table(rng, 60).assign(
        region=pd.Categorical(rng.integers(100, 115, 60)),
        score=rng.integers(3, size=60).astype(float),
        tags=[["a", "b"][: k % 3] for k in range(60)],
    )
    typed.set_index(pd.Index(rng.integers(5, size=60), name="batch")).to_parquet(folder / "typed.parquet")
    income = pd.DataFrame({"income": np.where(np.arange(60) % 6, rng.integers(100, 900, 60), 0).astype("int32")})
    income["tree"] = np.resize(CLASSES, 60)
    income.to_stata(folder / "labelled.dta", write_index=False, value_labels={"income": {0: "None"}})


def _arrays(folder, rng):
    y = np.arange(90) % 3
    x = rng.normal(y[:, None], size=(90, 5))
    with_gaps = np.where(rng.random(x.shape) < 0.1, np.nan, x)
    pixels = rng.integers(256, size=(90, 6, 6), dtype=np.uint8)
    files = {
        "real": {"x": x, "y": y},
        "real-test": {"x": x[:20] + 1, "y": y[:20]},
        "two-classes": {"x": x[:40] - 1, "y": y[:40] % 2},
        "owners": {"x": x, "y": y, "owner": np.repeat(["north", "mid", "far"], 30)},
        "parts": {"x_train": x[:60], "y_train": y[:60], "x_test": x[60:], "y_test": y[60:]},
        "gaps": {"x": with_gaps, "y": np.where(np.arange(90) % 10, y, np.nan)},
        "counts": {"x": rng.poisson(4, (90, 5)), "y": y},
        "bits": {"x": rng.integers(2, size=(90, 5)), "y": y},
        "signed": {"x": rng.integers(-9, 9, (90, 5)), "y": y},
        "sparse-labels": {"x": x, "y": 10 * y + 10},
        "named-labels": {"x": x, "y": np.array(CLASSES)[y]},
        "views": {"x": x, "z": rng.normal(size=(90, 2)), "y": y},
        "bytes": {"x": pixels, "y": y},
        "pixels-as-floats": {"x": pixels[::-1].astype(np.float32), "y": y},
        "channels-last": {"x": rng.integers(256, size=(90, 6, 6, 3), dtype=np.uint8), "y": y},
    }
    for name, arrays in files.items():
        np.savez(folder / f"{name}.npz", **arrays)


def _picture(rng, shape=(8, 8, 3)):
    content = io.BytesIO()
    Image.fromarray(rng.integers(256, size=shape, dtype=np.uint8)).save(content, "png")
    return content.getvalue()


def _class_folders(folder, suffix, content, n=10, classes=CLASSES):
    for name in classes:
        (folder / name).mkdir(parents=True)
        for k in range(n):
            (folder / name / f"{k}.{suffix}").write_bytes(content())


def _images(folder, rng):
    _class_folders(folder / "photos", "png", lambda: _picture(rng))
    _class_folders(folder / "scans", "png", lambda: _picture(rng, (8, 8)), classes=CLASSES[1:])
    _class_folders(folder / "sizes", "png", lambda: _picture(rng, (*rng.integers(8, 50, 2), 3)))
    for part in ("train", "test"):
        _class_folders(folder / "divided" / part, "png", lambda: _picture(rng, (8, 8)))
    cells = [{"bytes": _picture(rng), "path": None} for _ in range(45)]
    pd.DataFrame({"image": cells, "label": np.resize([10, 20, 30], 45)}).to_parquet(folder / "images.parquet")
    paths = [f"photos/{name}/{k}.png" for name in CLASSES for k in range(10)]
    paired = pd.DataFrame({"photo": paths, "age": rng.normal(40, 9, 30).round(1), "tree": np.repeat(CLASSES, 10)})
    paired.to_csv(folder / "paired.csv", index=False)


def _texts(folder, rng):
    def sentence():
        return " ".join(rng.choice(["leaf", "bark", "root", "crown", "żółty"], 6))

    _class_folders(folder / "letters", "txt", lambda: f"{sentence()}\n\n{sentence()}\n".encode(), n=5)
    texts = pd.DataFrame({"text": [sentence() for _ in range(45)], "tree": np.resize(CLASSES, 45)})
    texts.to_csv(folder / "texts.csv", index=False)


def _recordings(folder, rng):
    def recording():
        content = io.BytesIO()
        with wave.open(content, "wb") as file:
            file.setparams((1, 2, 16_000, 0, "NONE", ""))
            file.writeframes(rng.integers(-9000, 9000, 2400, dtype="<i2").tobytes())
        return content.getvalue()

    _class_folders(folder / "sounds", "wav", recording, n=20)


class NamedItems:
    """A data set in the style of torch, whose class numbers follow the order of `classes`."""

    def __init__(self, classes):
        self.classes = list(classes)
        self.x = np.random.default_rng(len(self.classes)).normal(size=(30, 4))

    def __len__(self):
        return len(self.x)

    def __getitem__(self, k):
        return self.x[k], k % len(self.classes)
