recorded:
  neural-images:
    - 'for {learning_seconds()} CPU seconds…test accuracy of {accuracy()} %'
constants: 0.5
