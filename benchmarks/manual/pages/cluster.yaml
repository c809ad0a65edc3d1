recorded:
  largest-ray:
    - '| start-up | {value("seconds to start")} s'
    - '| moves per second | {round(mean(value("moves per second")), -2)} |'
    - '| whole command | {value("seconds in all")} s'
    - '| peak memory | {value("peak GB")} GB'
    - '(theory.md#large-games) | {value("error over noise floor")} |'
    - 'it needs {value("peak GB of the driver")} GB and {100 * value("CPU share of the driver in all")} %…but only {100 * value("CPU share of the driver in play")} %'
  largest-fleet:
    - '| start-up | … s | {value("seconds to start")} s'
    - '| moves per second | … | {value("moves per second") / 1e6} million'
    - '| whole command | … s | {value("seconds in all")} s'
    - '| peak memory | … GB | {value("peak GB")} GB'
    - '(theory.md#large-games) | … | {value("error over noise floor")} |'
timings:
  python benchmarks/timing/simulated_time.py: 1.41 1.78 1.16 1.53 2.08 1.3 1.11 286 3.2
  python benchmarks/timing/simulated_estimate.py: 63 43 61 49 129
  python benchmarks/timing/processes.py costs: 6.3 13 7.7 7.9 51 116 7.5 35 23
  python benchmarks/timing/cluster.py costs: 72 23 0.41 2.0 9 18 34
constants: '2.50'
