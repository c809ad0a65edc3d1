recorded:
  sync-or-async:
    - 'stragglers, free gossip is {mean(time_to_target("severe", "global barrier")) / mean(time_to_target("severe", "free gossip"))}…Without stragglers, it is {mean(time_to_target("none", "global barrier")) / mean(time_to_target("none", "free gossip"))}…gossip, and sends only {100 * min(np.array([points.bytes_to_target("neighbour barrier"), points.bytes_to_target("deadline")]) / points.bytes_to_target("free gossip"))} to {100 * max(np.array([points.bytes_to_target("neighbour barrier"), points.bytes_to_target("deadline")]) / points.bytes_to_target("free gossip"))}'
    - '| none | {time_to_target("none", "global barrier")} | {time_to_target("none", "neighbour barrier")} | {time_to_target("none", "deadline")} | {time_to_target("none", "free gossip")}'
    - '| mild | {time_to_target("mild", "global barrier")} | {time_to_target("mild", "neighbour barrier")} | {time_to_target("mild", "deadline")} | {time_to_target("mild", "free gossip")}'
    - '| severe | {time_to_target("severe", "global barrier")} | {time_to_target("severe", "neighbour barrier")} | {time_to_target("severe", "deadline")} | {time_to_target("severe", "free gossip")}'
  delay-loss:
    - 'per move is {measured_rate(mean=0, loss=0)} on a perfect network, {measured_rate(mean=0, loss=0.5)} if half the messages are lost, and {measured_rate(mean=3, loss=0)}'
    - 'three seeds are within {np.ceil(100 * max(abs(points.rate_ratio() - 1)))} % of their predictions. The fit'
  staleness:
    - 'mean ages of {staleness_since_sent("delay 4")} and {staleness_since_sent("loss 0.8")} moves, yet the target error takes {moves_to_target("delay 4")} and {moves_to_target("loss 0.8")}'
timings:
  python benchmarks/timing/real_network.py: 0.83 1.05
constants: 0.02 0.05 0.3 0.012 80
