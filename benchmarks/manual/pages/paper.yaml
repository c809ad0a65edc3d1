recorded:
  few-labels-mixture:
    - '`local-cnn` | |---|---|---| | 10 | {accuracy_mean("10", "cooperative-mixture")} | {accuracy_mean("10", "local-cnn")} | | 50 | {accuracy_mean("50", "cooperative-mixture")} | {accuracy_mean("50", "local-cnn")} | | 100 | {accuracy_mean("100", "cooperative-mixture")} | {accuracy_mean("100", "local-cnn")} | | 500 | {accuracy_mean("500", "cooperative-mixture")} | {accuracy_mean("500", "local-cnn")} |'
unrecorded:
  nashgossip study fashion, with the settings on the page: 0.757 0.776 0.694 0.678 0.802 0.813 0.794 0.770 0.818 0.824 0.813 0.797 0.005
  nashgossip audit --shadows 0, on runs of fashion: 0.95 1.00 0.95 0.54 0.59 0.68 1.00 0.94
  nashgossip study polymnist --vary helper=classifier,absent,synthetic,real --measure players --set 'seeds=[0, 1, 2]': 0.753 0.671 0.833 0.696
  nashgossip run polymnist --set scored=validation, with the learning rate 0.008: 0.706 0.778
constants: 0.004 0.008 0.1
