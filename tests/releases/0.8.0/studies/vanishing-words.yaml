name: vanishing-words
description: Rare words disappear first when each generation trains on the previous one.
claim:
  says: "Of 1,000 words with the frequencies of a natural language, at least 76, 42 and 30 % are left after 1, 5 and 9 generations that each learn from 1,000 words of the last."
  source: "Suresh et al., Rate of model collapse in recursive training, 2024"
  expected:
    - {of: events_left, where: {play.moves: 1}, near: 0.756}
    - {of: events_left, where: {play.moves: 5}, near: 0.417}
    - {of: events_left, where: {play.moves: 9}, near: 0.298}
experiment:
  name: vanishing-words
  topology: {generator: complete, arguments: {n: 1}}
  alpha: {anchored: false}
  gossip: {echo: 1.0}
  data: {source: zipf, holdout: 0.0}
  model: {family: categorical}
  play: {moves: 9, samples: 1000, every: 9, measure: 0}
vary:
  play.moves: [1, 5, 9]
seeds: 10
measure: [events]
figures:
  words: {x: play.moves, y: [events_left], labels: {events_left: fraction of the words retained}, title: loss of rare words}
