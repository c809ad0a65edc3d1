name: time-budget
experiment:
  topology: {generator: ring, arguments: {n: 6}}
  data: {source: npz, file: arrays.npz, label: y, test_share: 0.25, split: {kind: label, options: {classes_per_player: 1}}}
  network: {compute: 1 s, latency: 50 ms, uplink: 100 kbit/s}
  play: {runner: virtual, mode: synchronous, moves: 6, measurements: 7, measure: 100}
seeds: 1
budget: {seconds: 10 s}
