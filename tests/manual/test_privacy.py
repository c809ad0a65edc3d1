"""The guides on differential privacy, audits and Byzantine players."""

import json

import numpy as np
import pandas as pd
import pytest

from .pages import walk

pytestmark = pytest.mark.slow

SHORT = "--runner rounds --moves 1 --set play.samples=40"


def write_patients(folder):
    sick = np.arange(200) % 2
    columns = {
        "clinic": np.repeat(["north", "south"], 100),
        "pulse": np.random.default_rng(0).normal(70 + 20 * sick, 5).round(1),
        "diagnosis": np.where(sick, "flu", "cold"),
    }
    pd.DataFrame(columns).to_csv(folder / "patients.csv", index=False)


def write_houses(folder):
    rng = np.random.default_rng(0)
    area = rng.uniform(40, 200, 200).round(1)
    columns = {
        "agency": np.repeat(["north", "south"], 100),
        "area": area,
        "heating": rng.choice(["gas", "oil"], 200),
        "price": rng.normal(3000 * area, 10_000).round(2),
    }
    pd.DataFrame(columns).to_csv(folder / "houses.csv", index=False)
    (folder / "new.csv").write_text("area,heating\n50.5,gas\n190.5,oil\n")


def read(file):
    return json.loads(file.read_text("utf-8"))


def test_the_privacy_guide_leads_to_a_covered_regression(folder):
    write_patients(folder)
    write_houses(folder)
    walk("guides/privacy.md", smaller={"--epsilon 4": f"--epsilon 4 {SHORT}"})

    # The noise is secret, so nothing here may depend on its values.
    (classification,) = map(read, folder.glob("runs/patients*/summary.json"))
    (inferred,) = map(read, folder.glob("runs/houses*/summary.json"))
    declared = read(folder / "runs/private/summary.json")
    assert classification["accuracy"]["mean"] is not None
    assert inferred["r2"]["mean"] is not None
    assert len(inferred["privacy"]["not_covered"]) > 1
    (caveat,) = declared["privacy"]["not_covered"]
    assert "personal" in caveat
    assert pd.read_csv(folder / "prices.csv")["price"].count() == 2
    assert set(pd.read_csv(folder / "shareable.csv")["heating"]) <= {"gas", "oil", "other"}


def test_the_audit_guide(folder):
    write_patients(folder)
    smaller = {
        "--out runs/patients": f"--out runs/patients {SHORT}",
        "--moves 20": "--moves 2 --set topology.arguments.n=5",
        "--shadows 32": "--shadows 8",
    }
    walk("guides/audits.md", smaller=smaller)

    assert read(folder / "runs/patients/audit.json")["leak"] is not None
    assert read(folder / "runs/digits/audit.json")["shadows"] == 8


def test_the_attack_guide(folder):
    walk("guides/attacks.md", smaller={"--runner rounds": "--runner rounds --moves 10"})

    assert read(folder / "runs/attacked/summary.json")["honest_error"]["players"] < 10
