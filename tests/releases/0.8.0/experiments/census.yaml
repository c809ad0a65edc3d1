name: census
description: Twenty census districts with 20 to 500 rows each estimate their own densities.
cares_about: own
topology: {generator: complete, arguments: {n: 20}}
alpha: {self_weight: 0.3}
data:
  source: census
  holdout: 0.0
  train_rows: {min: 20, max: 500}  # all other rows of a district are held out
model: {family: product, smoothing: 1.0}
play: {runner: rounds, moves: 30, samples: 1000}
variants:
  method:
    game: {}
    learned: {alpha.rule: learned}
    four-neighbours: {alpha.rule: {kind: learned, options: {neighbours: 4}}, play.samples: 200}
    personal:  # One exchange, because first messages differ most between senders.
      {model.personal.kind: same, gossip.every: null, play.moves: 1}
    fedavg:  # Each player mixes the global model with its exact rows, by cross-validation.
      {model.personal.kind: same, play.exchange: fedavg, play.moves: 2}
    alone: {alpha.self_weight: 1.0}
  region:
    national: {}
    massachusetts: {data.options.region: massachusetts, topology.arguments.n: 5}
    texas: {data.options.region: texas, topology.arguments.n: 6}
