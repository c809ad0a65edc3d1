description: How do the size and the sampling of messages affect the experiment digits?
experiment: digits
set: {play.runner: rounds, play.moves: 100}
variants:
  message:
    default: {}
    small: {play.samples: 40, gossip.encoding: compact, gossip.sampling: stratified}
    # `nashgossip topology digits --set play.runner=rounds --target-error 0.002` advises these two sizes.
    advised independent: {play.samples: 1286, gossip.encoding: compact}
    advised stratified: {play.samples: 92, gossip.encoding: compact, gossip.sampling: stratified}
vary:
  message: [default, small, advised independent, advised stratified]
seeds: 3
paired: true
