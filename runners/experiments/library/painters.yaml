name: painters
description: A diffusion model, a hierarchical VAE and a normalising flow learn digits from each other.
cares_about: all
topology: {generator: edges, arguments: {edges: [[diffusion, hvae], [hvae, flow], [flow, diffusion]]}}
player_order: listed
alpha: {self_weight: 0.4}
data:
  source: digits
  noise: 0.05
  split: {kind: label, options: {assignment: [[0, 1, 2, 3], [4, 5, 6], [7, 8, 9]]}}
  judge: true
model:
  kind: hvae
  players:
    diffusion:
      kind: diffusion
      options:
        model: {block_out_channels: [32, 32], down_block_types: [DownBlock2D, DownBlock2D], up_block_types: [UpBlock2D, UpBlock2D]}
        scheduler: {clip_sample: true, clip_sample_range: 1.2}
        batch: 64
        warmup: 300
        steps: 60
        rate: 0.002
    hvae: {kind: hvae, options: {latents: {z0: 8, z1: 24}, publish_latents: false, networks: {width: 128}, batch: 128, steps: 200, rate: 0.002, decay: 1000.0}}
    flow: {kind: flow, options: {transforms: 4, hidden: [128, 128], bins: 4, batch: 128, steps: 200, rate: 0.002, scaling: [0.3, 0.3]}}
play: {runner: rounds, workers: 2, moves: 12, samples: 500, measure: 1000, measurements: 4}
