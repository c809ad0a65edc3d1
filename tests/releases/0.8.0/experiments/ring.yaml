name: ring
description: A minimal game of ten players on a ring.
topology: {generator: ring, arguments: {n: 10}}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4, start: reference}
play: {moves: 100, samples: 10000}
