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
  table-players:
    record: largest-tables
    text: |
      | quantity | one run |
      |---|---|
      | moves per player | {value("moves per player"):.1} |
      | whole command | {value("seconds in all") / 60:.0} min |
      | peak memory of all processes; of the driver | {value("peak GB"):.1} GB; {value("peak GB of the driver"):.1} GB |
      | the driver's CPU time and received data, per player | {value("CPU ms of the driver per player"):.0} ms; {value("kB into the driver per player"):.0} kB |
      | distance to the equilibrium (MMD), first and last | {value("first distance"):.3}; {value("last distance"):.3} |
      | measured ÷ predicted distance | {value("smallest measured over predicted"):.2} to {value("largest measured over predicted"):.2} |
      | starting Chromium and showing the report | {value("seconds to show the report"):.1} s |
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
  scale:
    - 'rate {100 * max(abs(points.rate_ratio() - 1)):.1}, floor {100 * max(abs(points.equilibrium_error_rms() / points.predicted_noise_floor_rms() - 1)):.1}'
  theory-schedules:
    - 'missed {sum(trials.outcome() != "converged"):.0}, failures {sum(trials.failure_reported()):.0}'
  theory-honest:
    - 'converged {sum(trials.outcome() == "converged"):.0}, failures {sum(trials.failure_reported()):.0}, disagreements {sum(trials.disagreement_reported()):.0}'
  false-gains:
    - 'found {percent("true gain of one standard deviation", rows=10):.0} and {percent("true gain of one standard deviation", rows=20):.0}'
  default-table-players:
    - 'driver {value("kB into the driver per player"):.0} kB, {value("CPU ms of the driver per player"):.0} ms, {value("seconds in all") / 60:.0} min'
  largest-ray:
    - 'driver {value("peak GB of the driver"):.1} GB, {100 * value("CPU share of the driver in all"):.0} % in all, {100 * value("CPU share of the driver in play"):.1} % in play'
timings:
  python benchmarks/timing/foundation.py: 11,900 0.24
  python benchmarks/timing/growth.py players --players 300 1000: 39 1,025
  python benchmarks/timing/virtual.py: 17,200 0.18 15.0 14.5
  python benchmarks/timing/virtual.py growth: 15.5
  python benchmarks/timing/fleet.py: 160 1.2
  python benchmarks/timing/cluster.py costs: 73 22 0.11 0.55 2.7
  python -m benchmarks.timing.peers --flower flower/bin/python: 6 0.5 27 1.6 88 2.3
  python benchmarks/timing/default_games.py letters fashion: 20 1.1 26 0.9
  python benchmarks/timing/default_games.py --memory letters fashion --set play.moves=2 --set play.mode=synchronous --set cluster.players_per_actor=20: 1.00 0.92
  python -m benchmarks.timing.modules one-core: 0.99 1.05 1.04 1.05 1.02 1.04
  python -m benchmarks.timing.modules two-actors: 1.12 1.15 1.11 1.27 1.20 1.21
  python -m benchmarks.timing.modules two-actors --steps 10 --moves 20 --seeds 1: 0.07
  python -m benchmarks.timing.modules one-step --seeds 1 --engines rounds virtual: 1.66 1.85 1.57 1.51 1.87 2.01
  python benchmarks/timing/forks.py --moves 40 --whole 1 --models module: 27 31 30 0.99
  python benchmarks/timing/forks.py --moves 240 --whole 1 --models trees: 44 38 44 0.1 1.03
  python benchmarks/timing/own_data.py --layouts heart: 4.4
  python benchmarks/cluster/sleeping_players.py: 0.5 92 82 94 88 65 44
  python benchmarks/cluster/sleeping_players.py --modes simulated --sizes equal --players-per-core 16: 87
  python benchmarks/timing/simulated_time.py speed: 1.55 1.97
  python benchmarks/timing/simulated_time.py hosts: 82 2.8
  python benchmarks/timing/simulated_estimate.py: 13 41 48 49 131
  python benchmarks/timing/processes.py costs: 3.5 5.6 2.3 3.7 30 42 40 60 23 32 9 14
constants: 5 1.47 29
