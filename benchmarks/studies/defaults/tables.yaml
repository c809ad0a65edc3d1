# First write the files with: python -m benchmarks.studies.defaults.prepare_tables
# Needs: --trust benchmarks.studies.defaults.references
name: default-tables
description: Experiments that name only a table and a ring, under label skew, beside scikit-learn alone and pooled.
experiment:
  name: default-tables
  topology: {generator: ring, arguments: {n: 6}}
  data:
    source: table
    file: runs/defaults/letters.csv
    label: target
    split: {kind: dirichlet, options: {concentration: 1.0}}
    test_share: 0.25
    holdout: test
  play: {runner: rounds}
variants:
  table:
    letters: {}
    spam: {data.file: runs/defaults/spam.csv}
    phonemes: {data.file: runs/defaults/phonemes.csv}
    wine: {data.file: runs/defaults/wine.csv}
    crashes: {data.file: runs/defaults/crashes.csv}
    adult: {data.file: runs/defaults/adult.csv}
    power-plant: {data.file: runs/defaults/power-plant.csv}
    concrete: {data.file: runs/defaults/concrete.csv}
    wages: {data.file: runs/defaults/wages.csv}
vary:
  table: [letters, spam, phonemes, wine, crashes, adult, power-plant, concrete, wages]
seeds: 3
curves: false
measure: [membership, "benchmarks.studies.defaults.references:references", "benchmarks.studies.defaults.references:own_rows"]
