tables:
  zoo:
    record: topology-zoo
    text: |
      | graph | rate per round | noise floor | effective data sources |
      |---|---|---|---|
      | ring | {measured_rate("ring"):.4} | {equilibrium_error_rms("ring"):.5} | {effective_sources("ring"):.1} |
      | star | {measured_rate("star"):.4} | {equilibrium_error_rms("star"):.5} | {effective_sources("star"):.1} |
      | complete | {measured_rate("complete"):.4} | {equilibrium_error_rms("complete"):.5} | {effective_sources("complete"):.1} |
      | 4-regular | {measured_rate("regular"):.4} | {equilibrium_error_rms("regular"):.5} | {effective_sources("regular"):.1} |
      | small world | {measured_rate("small world"):.4} | {equilibrium_error_rms("small world"):.5} | {effective_sources("small world"):.1} |
      | scale-free | {measured_rate("scale-free"):.4} | {equilibrium_error_rms("scale-free"):.5} | {effective_sources("scale-free"):.1} |
  stragglers:
    record: sync-or-async
    text: |
      | stragglers | global barrier | neighbour barrier | deadline of 2 s | free gossip |
      |---|---|---|---|---|
      | none | {time_to_target("none", "global barrier"):.1±} | {time_to_target("none", "neighbour barrier"):.1±} | {time_to_target("none", "deadline"):.1±} | {time_to_target("none", "free gossip"):.1±} |
      | mild | {time_to_target("mild", "global barrier"):.1±} | {time_to_target("mild", "neighbour barrier"):.1±} | {time_to_target("mild", "deadline"):.1±} | {time_to_target("mild", "free gossip"):.1±} |
      | severe | {time_to_target("severe", "global barrier"):.0±} | {time_to_target("severe", "neighbour barrier"):.0±} | {time_to_target("severe", "deadline"):.0±} | {time_to_target("severe", "free gossip"):.0±} |
figures:
  weights-census:
    - 'default {gain_lost("default"):.1}'
  topology-zoo:
    - 'mean {100 * abs(trials.rate_ratio() - 1):.1}, at most {100 * max(abs(trials.rate_ratio() - 1)):.1}'
  sync-or-async:
    - 'severe {mean(time_to_target("severe", "global barrier")) / mean(time_to_target("severe", "free gossip")):.1}'
    - 'none {mean(time_to_target("none", "global barrier")) / mean(time_to_target("none", "free gossip")):.1}'
    - 'fewest bytes {100 * min(np.array([points.bytes_to_target("neighbour barrier"), points.bytes_to_target("deadline")]) / points.bytes_to_target("free gossip")):.0}'
    - 'most bytes {100 * max(np.array([points.bytes_to_target("neighbour barrier"), points.bytes_to_target("deadline")]) / points.bytes_to_target("free gossip")):.0}'
  delay-loss:
    - 'perfect {measured_rate(mean=0, loss=0):.3}, loss {measured_rate(mean=0, loss=0.5):.3}, delay {measured_rate(mean=3, loss=0):.3}'
    - 'within {np.ceil(100 * max(abs(points.rate_ratio() - 1))):.0}'
  communication:
    - 'independent {np.nanmin(points.bytes_to_target("independent")) / 1e6:.0}, stratified {np.nanmin(points.bytes_to_target("stratified")) / 1e3:.0}'
    - 'parameters {mean(trials.averaging_bytes()) / 1e3:.1}'
timings:
  python benchmarks/timing/real_network.py: 0.83 1.05
constants: 0.1 0.5 0.3 0.012 0.001
further_records: [alpha-sweep, weights-heart]
