recorded:
  owners:
    - 'keeps {variance_left("selected")} of its variance after 60 rounds, against {variance_left("random")} for one random choice and {variance_left("nobody")} without'
    - 'about as good, at {variance_left("most receivers")}'
  memory:
    - 'at first about {trials.variance_start()}'
    - 'the newest message | {variance_measured("replace", "ring")} | {variance_measured("replace", "star")} |'
    - 'ten newest messages | {variance_measured("ten messages", "ring")} | {variance_measured("ten messages", "star")} |'
    - 'from all messages | {variance_measured("200 rows", "ring")} | {variance_measured("200 rows", "star")} |'
    - 'cost per move | {variance_measured("accumulate", "ring")} | {variance_measured("accumulate", "star")} |'
  collapse-and-sampling:
    - 'variance of bits | {variance_left("bits", "independent")} | {variance_left("bits", "stratified")} |'
    - 'mostly rare | {events_left("rare categories", "independent")} | {events_left("rare categories", "stratified")} |'
    - 'Gaussian | {volume_left("full covariance", "independent")} | {volume_left("full covariance", "stratified")} |'
  verifiers:
    - 'from 0 to {level_measured("biased")}, against a prediction of {level_predicted("biased")}'
  replacing:
    - '{variance_left(500)} of the variance remains after 500 rounds'
  accumulating:
    - 'Gerstgrasser et al. 2024). | {variance_left("accumulate")}'
  real-share:
    - '{variance_left(0.1)} of the variance remains at self-weight 0.1'
  bounded-error:
    - 'grows by {noise_in_messages("forgets nothing", 100)} times its first value (predicted: {noise_in_messages_predicted("forgets nothing", 100)})'
  vanishing-words:
    - '{events_left(9)} of the words survive nine generations'
  two-tasks:
    - 'is {distance_all_data(0.5)} at self-weight 0.5, against {distance_all_data(1.0)} at self-weight 1 and {distance_all_data(0.02)} at 0.02'
  golden-ratio:
    - 'The error is {noise_in_messages("one model")}, in units'
  neural-memory:
    - 'real digits from {mean_distance_real("replace", 0)} to {mean_distance_real("accumulate", 0)}'
  neural-verifiers:
    - 'have `lost` {mean_lost_classes("none")} of ten digit classes without a verifier, {mean_lost_classes("judge")} with `judge`, and {mean_lost_classes("classifier")}'
    - 'realistic ones for only {mean_classes("none")}, {mean_classes("judge")} and {mean_classes("classifier")}'
published:
  He, Xu & Cheng 2025: 0.618
constants: 0.02 0.1 0.2 0.298 0.5 0.6
