name: one-player
description: The experiment of several studies here. One player fits the tree model, and generates as many rows as it trained on.
topology: {generator: complete, arguments: {n: 1}}
alpha: {self_weight: 1.0}
data: {source: adult, split: {kind: iid, options: {rows: 16000}}, holdout: 0.5}
model: {kind: trees, release: public, sender: generate, options: {clusters: false}, personal: {kind: null}}
play: {runner: rounds, moves: 1, measure: 8000, baseline: false}
