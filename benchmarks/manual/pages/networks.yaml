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
  weights:
    record: weights-census
    text: |
      | weights | difference from the reference | districts clearly worse than alone |
      |---|---|---|
      | self-weight 0.7 (reference) | | {gain_lost("self 0.7"):.1} |
      | self-weight 0.3 (default) | {gain_mean("default") - gain_mean("self 0.7"):.3±} | {gain_lost("default"):.1} |
      | self-weight 0.3, 4 nearest neighbours | {gain_mean("nearest") - gain_mean("self 0.7"):.3±} | {gain_lost("nearest"):.1} |
      | learned | {gain_mean("learned") - gain_mean("self 0.7"):+.3±} | {gain_lost("learned"):.1} |
      | learned, 4 neighbours | {gain_mean("four learned") - gain_mean("self 0.7"):+.3±} | {gain_lost("four learned"):.1} |
  stragglers:
    record: sync-or-async
    text: |
      | stragglers | global barrier | neighbour barrier | deadline of 2 s | free gossip |
      |---|---|---|---|---|
      | none | {time_to_target("none", "global barrier"):.1±} | {time_to_target("none", "neighbour barrier"):.1±} | {time_to_target("none", "deadline"):.1±} | {time_to_target("none", "free gossip"):.1±} |
      | mild | {time_to_target("mild", "global barrier"):.1±} | {time_to_target("mild", "neighbour barrier"):.1±} | {time_to_target("mild", "deadline"):.1±} | {time_to_target("mild", "free gossip"):.1±} |
      | severe | {time_to_target("severe", "global barrier"):.0±} | {time_to_target("severe", "neighbour barrier"):.0±} | {time_to_target("severe", "deadline"):.0±} | {time_to_target("severe", "free gossip"):.0±} |
figures:
  messages-digits:
    - '{bytes("advised stratified") / messages("advised stratified"):.0} bytes, accuracy {accuracy_mean("advised stratified"):.3}'
    - '{bytes("advised independent") / messages("advised independent"):.0} bytes, accuracy {accuracy_mean("advised independent"):.3}'
  topology-zoo:
    - 'mean {100 * abs(trials.rate_ratio() - 1):.1}, at most {100 * max(abs(trials.rate_ratio() - 1)):.1}'
  alpha-sweep:
    - 'ring {measured_rate("ring", 0.02):.4} to {measured_rate("ring", 0.9):.4}, complete {mean(points.measured_rate("complete")):.1}'
  weights-census:
    - 'poisoned {gain_lost("default poisoned"):.1} and {gain_lost("learned poisoned"):.1}'
  weights-heart:
    - 'gain {gain_mean("learned") - gain_mean("self 0.9"):+.3±}, AUC {gain_auc("self 0.7") - gain_auc("learned"):.3±}'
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
    - '16 bits {np.nanmin(points.bytes_to_target("stratified in 16 bits")) / 1e3:.0}, parameters {mean(trials.averaging_bytes()) / 1e3:.1}'
timings:
  python benchmarks/timing/weights.py: 2.7 3.5 4.4 8.1
  python benchmarks/timing/real_network.py: 0.83 1.05
constants: 0.1 0.5 0.02 0.9 0.3 0.7 0.012 0.001
further_records: [overlays, changing-graphs, staleness, averaging]
