name: tables
description: Five players model different columns of a table with missing values.
seed: 1
topology: {generator: ring, arguments: {n: 5}}
alpha: {self_weight: 0.4}
data:
  source: random-tables
  options: {tables: 5, rows: 500, sizes: {a: 2, b: 3, c: 2, d: 2, e: 3}, seed: 1}
  split: {kind: label, options: {classes_per_player: 1}}
  missing: {default: {a: 0.3}}
model:
  kind: table
  options: {smoothing: 5.0}
  players:
    "0": {options: {variables: [a, b, c]}}
    "1": {options: {variables: [b, c, d]}}
    "2": {options: {variables: [c, d, e]}}
    "3": {options: {variables: [d, e, a]}}
    "4": {options: {variables: [e, a, b]}}
play: {runner: rounds, moves: 400, samples: 1000}
