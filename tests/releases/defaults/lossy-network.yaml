name: lossy-network
topology: {generator: ring, arguments: {n: 6}}
data: {source: npz, file: arrays.npz, label: y, test_share: 0.25, split: {kind: label, options: {classes_per_player: 1}}}
network: {compute: {kind: exponential}, latency: 0.5, loss: 0.1}
play: {runner: virtual}
