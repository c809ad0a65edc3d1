name: learned-images
topology: {generator: ring, arguments: {n: 5}}
data: {source: npz, file: digits.npz, label: y, test_share: 0.25, split: {kind: label, options: {assignment: [[0, 1], [1, 2], [2, 3], [3, 4], [4, 5]]}}}
alpha: {rule: learned}
