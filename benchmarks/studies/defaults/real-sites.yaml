# First write the files with: python -m benchmarks.studies.defaults.prepare_tables
# Needs: --trust benchmarks.studies.defaults.references
name: real-sites
description: The defaults for real sites with at most 60 training rows, on each site's own further rows.
experiment:
  name: real-sites
  cares_about: own
  topology: {generator: complete, arguments: {n: 8}}
  data: {source: table, file: runs/defaults/sites-churn.csv, label: target, player: site, holdout: 0.5, train_rows: 60}
  play: {runner: rounds}
variants:
  table:
    churn: {}
    heart: {data.file: runs/defaults/sites-heart.csv, topology.arguments.n: 4}
    jobs: {data.file: runs/defaults/sites-jobs.csv}
    houses: {data.file: runs/defaults/sites-houses.csv}
    salaries: {data.file: runs/defaults/sites-salaries.csv, topology.arguments.n: 5}
    schools: {data.file: runs/defaults/sites-schools.csv}
  budget:
    unlimited: {}
    private: {privacy: {epsilon: 4, recipe: true, secret: false, selection: 0}}
vary: {table: [churn, heart, jobs, houses, salaries, schools], budget: [unlimited, private]}
seeds: 3
curves: false
measure: ["benchmarks.studies.defaults.references:own_rows", "benchmarks.studies.defaults.references:site_references"]
