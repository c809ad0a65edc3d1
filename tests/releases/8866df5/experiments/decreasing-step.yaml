name: decreasing-step
description: Steps get smaller with time, and the noise fades.
topology: {generator: ring, arguments: {n: 10}}
model: {family: gaussian, dimension: 4, step: {horizon: 6.0}}
play: {moves: 4000}
