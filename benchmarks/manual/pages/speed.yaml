tables:
  tutorial:
    record: tutorial
    text: |
      | setting | distance shrinks per move | predicted | final distance |
      |---|---|---|---|
      | default | {-100 * np.expm1(measured_rate("default")):.1±} % | {-100 * np.expm1(predicted_rate("default")):.1} % | {equilibrium_error_rms("default"):.4±} |
      | low self-weight | {-100 * np.expm1(measured_rate("low-weight")):.1±} % | {-100 * np.expm1(predicted_rate("low-weight")):.1} % | {equilibrium_error_rms("low-weight"):.4±} |
      | asynchronous | {-100 * np.expm1(measured_rate("late")):.1±} % | {-100 * np.expm1(predicted_rate("late")):.1} % | {equilibrium_error_rms("late"):.4±} |
  floors:
    text: |
      | study | runs | mean | range |
      |---|---|---|---|
      | `families.yaml` | 96, with 16 families | {theory-families: trials.floor_ratio():.3} | {theory-families: min(trials.floor_ratio()):.2} to {theory-families: max(trials.floor_ratio()):.2} |
      | `schedules.yaml` | 180, on six schedules | {theory-schedules: trials.replay_ratio():.3} | {theory-schedules: min(trials.replay_ratio()):.2} to {theory-schedules: max(trials.replay_ratio()):.2} |
      | `ray.yaml` | 6, asynchronous on Ray | {theory-ray: trials.replay_ratio():.3} | {theory-ray: min(trials.replay_ratio()):.2} to {theory-ray: max(trials.replay_ratio()):.2} |
  false-gains:
    record: false-gains
    text: |
      | metric | false verdicts |
      |---|---|
      | accuracy, guessing classifiers | {max(points.percent("accuracy, guessing")):.1} % |
      | AUC, guessing classifiers | {max(points.percent("AUC, guessing")):.1} % |
      | log-likelihood, normal differences | {max(points.percent("log-likelihood, normal")):.1} % |
      | log-likelihood, log-normal differences | {max(points.percent("log-likelihood, log-normal")):.1} % |
      | log-likelihood, 5 % far outliers | **{max(points.percent("log-likelihood, rare outliers (5 %)")):.1} %** |
  largest:
    record: largest-ray
    text: |
      | | `ray`, two actors | `fleet` |
      |---|---|---|
      | players | {value("players"):.0} | {largest-fleet: value("players") / 1e6:.0} million |
      | rounds | 8 | 40 |
      | start-up | {value("seconds to start"):.0} s | {largest-fleet: value("seconds to start"):.0} s |
      | moves per second | {round(mean(value("moves per second")), -2):.0} | {largest-fleet: value("moves per second") / 1e6:.1} million |
      | whole command | {value("seconds in all"):.0} s | {largest-fleet: value("seconds in all"):.0} s |
      | peak memory | {value("peak GB"):.1} GB | {largest-fleet: value("peak GB"):.1} GB |
      | error ÷ predicted noise floor | {value("error over noise floor"):.4} | {largest-fleet: value("error over noise floor"):.4} |
figures:
  theory-schedules:
    - 'missed {sum(trials.outcome() != "converged"):.0}, failures {sum(trials.failure_reported()):.0}'
  theory-honest:
    - 'converged {sum(trials.outcome() == "converged"):.0}, failures {sum(trials.failure_reported()):.0}, disagreements {sum(trials.disagreement_reported()):.0}'
timings:
  python -m benchmarks.timing.many_players: 45 2.3 221 5.0 0.2
  python -m benchmarks.timing.peers --players 1000 --rounds 100: 0.47 0.64 0.79 40
  python -m benchmarks.timing.modules one-core: 1.04
  python -m benchmarks.timing.peers --flower flower/bin/python: 4 0.6 13 1.8 49 2.2
  python benchmarks/timing/foundation.py: 0.23 0.23
  python benchmarks/timing/fleet.py: 310
  python benchmarks/timing/cluster.py costs: 73 22
  python benchmarks/timing/features.py --scales 10: 9.5 16.1 33.7 2.9 1.1 14.1 1.7 19.4 30.1 55.9 6.6 4.0 25.7 4.1 20.7 94.7 210.6 18.4 5.3 65.4 3.5 60
  python benchmarks/timing/forks.py --moves 40 --whole 1 --models module: 27 31
  python benchmarks/timing/forks.py --moves 240 --whole 1 --models trees: 38 44
  python benchmarks/cluster/many_cores.py: 8.1 5.1 7.7 5.0 9.9 6.8 8.3 6.1
  the games and the loop that the section on a GPU describes: 0.37 0.47 0.35 0.53
constants: 5 1.47 29
