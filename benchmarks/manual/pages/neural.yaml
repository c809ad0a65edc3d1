unrecorded:
  python benchmarks/neural_images.py: 83.5
  python benchmarks/neural_images.py --data mnist: 97.7
  "nashgossip study mnist-split --measure 'players={single: true}' --set 'seeds=[0, 1, 2]' --set play.runner=rounds": 0.086 0.070 0.03
  "nashgossip study three-kinds --measure 'players={single: true}' --set 'seeds=[0, 1, 2]' --set play.runner=rounds": 0.058 0.077
  nashgossip study neural-zoo --set data.split.options.assignment=null: 0.040 0.126
  nashgossip run crowd, with 1,000 players as on the page: 0.049
  nashgossip run digits-hvae --runner rounds --set play.moves=60, with each privacy.epsilon and seed: 0.189 0.293 0.071
timings:
  python benchmarks/neural_images.py: 200
constants: 0.5
