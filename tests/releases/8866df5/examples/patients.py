"""
Patients of eight clinics
=========================

Eight clinics have tables of patients: mixed columns, every tenth value missing, a diagnosis in words. They may not show
each other a patient, but their models may talk. How much better do they diagnose?
"""

# %%
# The table, as a colleague would send it. Each clinic sees mostly one kind of patient.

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
# The same experiment twice: each clinic gives its own patients the weight 0.3 and listens to two others, or it stays
# alone with weight 1. Three patients in ten are set aside for tests. With the file ``patients.yaml`` that is written
# here, three commands do the same, and draw it:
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
    told = "alone" if weight == 1 else "listening"
    print(f"{told}: {np.mean(found):.3f} ± {np.std(found, ddof=1) / np.sqrt(5):.3f} of diagnoses are right")
