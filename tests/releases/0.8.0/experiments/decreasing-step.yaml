name: decreasing-step
description: A decreasing step size makes the sampling noise vanish.
topology: {generator: ring, arguments: {n: 10}}
model: {family: gaussian, dimension: 4, step: {horizon: 6.0}}
play: {moves: 4000}
