name: overlays
description: Does the overlay with the shortest rounds converge first? Four overlays on five wide-area networks.
# The delay model and its values are those of Marfoq et al., Throughput-optimal topology design for cross-silo
# federated learning, 2020. A network that is not in NASHGOSSIP_DATA is replaced by a generated one, with a warning.
experiment:
  name: overlays
  topology: {generator: overlay_ring, arguments: {n: 11}}
  alpha: {self_weight: 0.3}
  data: {spread: 16.0}
  model: {family: gaussian, dimension: 64}
  network:
    sites: {file: gaia, per_km: 8.5 us, capacity: 1 Gbit/s, if_missing: generate}
    latency: 4 ms
    compute: 25.4 ms
    uplink: 10 Gbit/s
    downlink: 10 Gbit/s
    message_size: 44961717 bit
  play: {runner: virtual, mode: neighbours, moves: 24, samples: 100, measure: 0, baseline: false}
variants:
  sites: # The error is a mean over players and dimensions, about 700 numbers on each network.
    Gaia: {network.sites.file: gaia, topology.arguments.n: 11, model.dimension: 64}
    AWS: {network.sites.file: aws, topology.arguments.n: 22, model.dimension: 32}
    Géant: {network.sites.file: geant, topology.arguments.n: 40, model.dimension: 16}
    Exodus: {network.sites.file: exodus, topology.arguments.n: 79, model.dimension: 8, play.moves: 80}
    Ebone: {network.sites.file: ebone, topology.arguments.n: 87, model.dimension: 8, play.moves: 60}
  overlay:
    star: {topology.generator: overlay_star, play.moves: 24}
    ring: # Its rounds repeat after one per player. The second half of the run, which is timed, is one such period.
      topology.generator: overlay_ring
      sites=Gaia: {play.moves: 22}
      sites=AWS: {play.moves: 44}
      sites=Géant: {play.moves: 80}
      sites=Exodus: {play.moves: 158}
      sites=Ebone: {play.moves: 174}
    tree: {topology.generator: overlay_tree} # Its slowest edge takes up to 40 rounds to slow down all players.
    optimised: {topology.generator: overlay_optimised, topology.arguments.error: 0.09}
vary:
  sites: [Gaia, AWS, Géant, Exodus, Ebone]
  overlay: [star, ring, tree, optimised]
  play.samples: [100, 1000]
seeds: 1
paired: true
measure: [{reach: {error: 0.09}}]
objective: min:time_to_target
figures:
  rounds: {kind: dots, x: sites, labels: {sites: physical network}, y: [time_per_round], by: overlay, where: {play.samples: 100}, title: duration of a round}
  small-messages: {kind: dots, x: sites, labels: {sites: physical network}, y: [time_to_target], by: overlay, where: {play.samples: 100}, y_scale: log, title: "time to an error of 0.09, 100 rows per message"}
  large-messages: {kind: dots, x: sites, labels: {sites: physical network}, y: [time_to_target], by: overlay, where: {play.samples: 1000}, y_scale: log, title: "time to an error of 0.09, 1,000 rows per message"}
