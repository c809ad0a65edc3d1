recorded:
  theory-families:
    - '| `families.yaml` | 16 families, independent and stratified messages | before play | {trials.floor_ratio()} | {min(trials.floor_ratio())} to {max(trials.floor_ratio())}'
  theory-schedules:
    - '| `schedules.yaml` | six games on six schedules, some with delay or loss | replay | {trials.replay_ratio()} | {min(trials.replay_ratio())} to {max(trials.replay_ratio())}'
    - 'missed the convergence in {sum(trials.outcome() != "converged")}, reported a failure in {sum(trials.failure_reported())}…disagreement with theory in {sum(trials.disagreement_reported())}'
  theory-ray:
    - '| `ray.yaml` | asynchronous Ray at two move rates | replay | {trials.replay_ratio()} | {min(trials.replay_ratio())} to {max(trials.replay_ratio())}'
  scale:
    - 'convergence rate is within {100 * max(abs(points.rate_ratio() - 1))}…the noise floor within {100 * max(abs(points.equilibrium_error_rms() / points.predicted_noise_floor_rms() - 1))}'
  theory-honest:
    - 'graphs. After 60 moves, {sum(trials.outcome() == "converged")} had converged, {sum(trials.failure_reported())}…said to fail, and {sum(trials.disagreement_reported())}'
