name: ring
description: Ten players on a ring, the smallest game.
topology: {generator: ring, arguments: {n: 10}}
data: {spread: 16.0}
model: {family: gaussian, dimension: 4, start: reference}
play: {moves: 100, samples: 10000}
