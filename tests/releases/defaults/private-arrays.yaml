name: private-arrays
topology: {generator: complete, arguments: {n: 3}}
data: {source: npz, file: arrays.npz, label: y, test_share: 0.25}
privacy: {epsilon: 5, clip: 10, secret: false}
