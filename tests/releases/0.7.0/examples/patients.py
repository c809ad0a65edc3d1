"""
Patients of eight clinics
=========================

Eight clinics each have a table of patients, with columns of mixed types, 10 % missing values and a diagnosis as the
class label. They may not share patient records, but they may exchange synthetic rows. This example measures how much
the exchange improves their classification accuracy.
"""

# %%
# The example uses simulated patients in a CSV file. The data is non-IID: most patients of a clinic have the same
# diagnosis.

import numpy as np
import pandas as pd

rng = np.random.default_rng(0)
illnesses = {"asthma": (35, 0.2, 94.0, 6), "flu": (45, 0.4, 96.5, 1), "pneumonia": (70, 0.5, 90.0, 2)}
rows = []
for number in range(2000):
    clinic = number % 8
    illness = list(illnesses)[clinic % 3 if rng.random() < 0.8 else rng.integers(3)]
    age, smokes, oxygen, visits = illnesses[illness]
    rows.append(
        {
            "clinic": f"clinic {clinic}",
            "age": int(np.clip(rng.normal(age, 15), 1, 99)),
            "smokes": "yes" if rng.random() < smokes else "no",
            "oxygen": round(rng.normal(oxygen, 2.5), 1),
            "visits": int(rng.poisson(visits)),
            "diagnosis": illness,
        }
    )
patients = pd.DataFrame(rows)
measured = ["age", "smokes", "oxygen", "visits"]
patients[measured] = patients[measured].mask(rng.random((2000, 4)) < 0.1)
patients.to_csv("patients.csv", index=False)

# %%
# The experiment runs with two self-weights. With 0.3, each clinic also learns from its two neighbours on a ring. With
# 1, it trains alone. The test set contains 30 % of the patients. The code below also writes ``patients.yaml``, with
# which these commands run the same comparison and plot it:
#
# .. code-block:: sh
#
#    nashgossip run patients.yaml
#    nashgossip study patients.yaml --vary alpha.self_weight=0.3,1.0 --set seeds=5 --out clinics
#    nashgossip report clinics

import yaml

from nashgossip.runners import run_experiment

experiment = {
    "name": "patients",
    "topology": {"generator": "ring", "arguments": {"n": 8}},
    "data": {"source": "table", "file": "patients.csv", "label": "diagnosis", "player": "clinic", "test_share": 0.3},
    "play": {"moves": 20, "samples": 500},
}
with open("patients.yaml", "w", encoding="utf-8") as file:
    yaml.safe_dump(experiment, file)

accuracy = {
    weight: [
        run_experiment(experiment, [f"alpha.self_weight={weight}", f"seed={seed}"]).frame("outcome")["accuracy"].mean()
        for seed in range(5)
    ]
    for weight in (0.3, 1.0)
}
for weight, found in accuracy.items():
    method = "training alone" if weight == 1 else "with exchange"
    error = np.std(found, ddof=1) / np.sqrt(5)
    print(f"{method}: test accuracy {np.mean(found):.3f} ± {error:.3f} (mean ± standard error of 5 seeds)")
