recorded:
  sync-or-async:
    - 'stragglers, free gossip is {mean(time_to_target("severe", "global barrier")) / mean(time_to_target("severe", "free gossip"))}…Without stragglers, it is {mean(time_to_target("none", "global barrier")) / mean(time_to_target("none", "free gossip"))}…gossip, and sends only {100 * min(np.array([points.bytes_to_target("neighbour barrier"), points.bytes_to_target("deadline")]) / points.bytes_to_target("free gossip"))} to {100 * max(np.array([points.bytes_to_target("neighbour barrier"), points.bytes_to_target("deadline")]) / points.bytes_to_target("free gossip"))}'
    - '| none | {time_to_target("none", "global barrier")} | {time_to_target("none", "neighbour barrier")} | {time_to_target("none", "deadline")} | {time_to_target("none", "free gossip")}'
    - '| mild | {time_to_target("mild", "global barrier")} | {time_to_target("mild", "neighbour barrier")} | {time_to_target("mild", "deadline")} | {time_to_target("mild", "free gossip")}'
    - '| severe | {time_to_target("severe", "global barrier")} | {time_to_target("severe", "neighbour barrier")} | {time_to_target("severe", "deadline")} | {time_to_target("severe", "free gossip")}'
unrecorded:
  nashgossip study delay-loss: 0.295 0.155 0.087 4
  nashgossip study staleness: 5 15 21
timings:
  python benchmarks/timing/real_network.py: 0.83 0.92
constants: 0.02 0.05 0.3 0.012 80
