"""
Patients of eight clinics
=========================

Eight clinics each have a table of patients, with columns of mixed types, 10 % missing values and a diagnosis as the
class label. They may not share patient records, but they may exchange synthetic rows. This example measures how much
the exchange improves their classification accuracy.
"""

# %%
# The example uses simulated patients. The data is non-IID: most patients of a clinic have the same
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

# %%
# One call sets a fifth of the patients aside as test rows, plays the game on a ring, and lets each clinic train alone
# for comparison. The clinics gain on the population of ``all`` clinics, and hardly on their ``own``.

import nashgossip as ng

run = ng.run_data(patients, label="diagnosis", player="clinic", graph="ring")
scores = run.frame("scores")
accuracy = scores[scores["metric"] == "accuracy"].groupby("population")[["score", "alone", "gain"]].mean()
print(accuracy.round(3))

# %%
# The plot compares the generators' distance to the equilibrium with its prediction.

figure = ng.draw_convergence(run)

# %%
# A clinic's synthetic patients have the columns, categories and missing values of the table.

print(ng.generate(run, "clinic 0", rows=8).table(typed=True))
