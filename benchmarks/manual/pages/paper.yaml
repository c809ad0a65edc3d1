unrecorded:
  nashgossip study fashion, with the settings on the page: 0.757 0.776 0.694 0.678 0.802 0.813 0.794 0.770 0.818 0.824 0.813 0.797 0.005
  nashgossip study benchmarks/studies/paper/few-labels.yaml: 0.784 0.68 0.829 0.781 0.837 0.810 0.858 0.859
  nashgossip audit --shadows 0, on runs of fashion: 0.95 1.00 0.95 0.54 0.59 0.68 1.00 0.94
  nashgossip study polymnist --vary helper=classifier,absent,synthetic,real --measure players --set 'seeds=[0, 1, 2]': 0.753 0.671 0.833 0.696
  nashgossip run polymnist --set scored=validation, with the learning rate 0.008: 0.706 0.778
constants: 0.004 0.008 0.1
