tables:
  arrays:
    record: private-arrays
    text: |
      | arrays | alone | game | membership AUC |
      |---|---|---|---|
      | MNIST | {points.alone("mnist"):.1} | {points.game("mnist"):.1} | {points.leak("mnist"):.2} |
      | Fashion-MNIST | {points.alone("fashion"):.1} | {points.game("fashion"):.1} | {points.leak("fashion"):.2} |
      | chest X-rays | {points.alone("x-rays"):.1} | {points.game("x-rays"):.1} | {points.leak("x-rays"):.2} |
      | spoken digits | {points.alone("speech"):.1} | {points.game("speech"):.1} | {points.leak("speech"):.2} |
      | blood cells | {points.alone("blood-cells"):.1} | {points.game("blood-cells"):.1} | {points.leak("blood-cells"):.2} |
      | features of photographs | {points.alone("office-features"):.1} | {points.game("office-features"):.1} | {points.leak("office-features"):.2} |
  defences:
    record: byzantine-defences
    text: |
      | graph | noise floor | no defence | `screen` (limit 0.2) | `trust` | `clip` (0.1) |
      |---|---|---|---|---|---|
      | ring | {predicted_noise_floor_rms("ring", "none"):.3} | {honest_error_rms("ring", "none"):.2} | {honest_error_rms("ring", "screen"):.3} | {honest_error_rms("ring", "trust"):.3} | {honest_error_rms("ring", "clip"):.2} |
      | small world | {predicted_noise_floor_rms("small world", "none"):.3} | {honest_error_rms("small world", "none"):.2} | {honest_error_rms("small world", "screen"):.3} | {honest_error_rms("small world", "trust"):.3} | {honest_error_rms("small world", "clip"):.2} |
      | complete | {predicted_noise_floor_rms("complete", "none"):.3} | {honest_error_rms("complete", "none"):.2} | {honest_error_rms("complete", "screen"):.3} | {honest_error_rms("complete", "trust"):.3} | {honest_error_rms("complete", "clip"):.2} |
  sybil:
    record: fakes
    text: |
      | method | no fakes | 20 fakes, one edge | 500 fakes, one edge | 20 fakes, ten edges |
      |---|---|---|---|---|
      | game | {trials.accuracy("fashion-mnist", "wrong labels", "game", fakes=0, edges=1):.1±} | {trials.accuracy("fashion-mnist", "wrong labels", "game", fakes=20, edges=1):.1±} | {trials.accuracy("fashion-mnist", "wrong labels", "game", fakes=500, edges=1):.1±} | {trials.accuracy("fashion-mnist", "wrong labels", "game", fakes=20, edges=10):.1±} |
      | quota relay | {trials.accuracy("fashion-mnist", "wrong labels", "quota relay", fakes=0, edges=1):.1±} | {trials.accuracy("fashion-mnist", "wrong labels", "quota relay", fakes=20, edges=1):.1±} |  | {trials.accuracy("fashion-mnist", "wrong labels", "quota relay", fakes=20, edges=10):.1±} |
      | relay | {trials.accuracy("fashion-mnist", "wrong labels", "relay", fakes=0, edges=1):.1±} | {trials.accuracy("fashion-mnist", "wrong labels", "relay", fakes=20, edges=1):.1±} | {trials.accuracy("fashion-mnist", "wrong labels", "relay", fakes=500, edges=1):.1±} |  |
      | flooding | {trials.accuracy("fashion-mnist", "wrong labels", "flooding", fakes=0, edges=1):.1±} | {trials.accuracy("fashion-mnist", "wrong labels", "flooding", fakes=20, edges=1):.1±} |  |  |
figures:
  private-tables:
    - '{points.alone("spam"):.1} to {points.game("spam"):.1}'
  privacy-utility:
    - 'personal {gain_mean("1", "personal"):.2}, generator {gain_mean("1", "game"):.2}, FedAvg {gain_mean("1", "fedavg"):.2}'
  epsilon:
    - '{from_message("schema"):.2} with a schema, {from_message("no noise"):.2} without noise'
  audit-self-weight:
    - '{membership_auc(0.1):.2} and {membership_auc(0.9):.2}'
  audit-distance-2:
    - 'at most {max(points.membership_auc()):.2}'
  fakes:
    - 'share of a generator {trials.measured("fashion-mnist", "rare class", "game", fakes=20, edges=1):.1}'
    - 'share of the class {trials.share_of_class("fashion-mnist", "rare class", "game", fakes=20, edges=1):.1}'
    - 'after a departure {trials.class_recall("fashion-mnist", "departure", "game", fakes=0, edges=1):.1±}'
constants: 0.1 0.2 0.9 95
further_records: [byzantine-limits, fakes-tuning]
