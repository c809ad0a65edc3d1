recorded:
  overlays:
    - 'the shortest rounds on {sum(points.time_per_round(samples=100).reshape(5, 4).argmin(1) == 1)}'
    - '| star | {time_to_target("star", "Gaia", 1000)} | {time_to_target("star", "AWS", 1000)} | {time_to_target("star", "Géant", 1000)} | {time_to_target("star", "Exodus", 1000)} | {time_to_target("star", "Ebone", 1000)}'
    - '| ring | {time_to_target("ring", "Gaia", 1000)} | {time_to_target("ring", "AWS", 1000)} | {time_to_target("ring", "Géant", 1000)} | {time_to_target("ring", "Exodus", 1000)} | {time_to_target("ring", "Ebone", 1000)}'
    - '| tree | {time_to_target("tree", "Gaia", 1000)} | {time_to_target("tree", "AWS", 1000)} | {time_to_target("tree", "Géant", 1000)} | {time_to_target("tree", "Exodus", 1000)} | {time_to_target("tree", "Ebone", 1000)}'
    - '| optimised | {time_to_target("optimised", "Gaia", 1000)} | {time_to_target("optimised", "AWS", 1000)} | {time_to_target("optimised", "Géant", 1000)} | {time_to_target("optimised", "Exodus", 1000)} | {time_to_target("optimised", "Ebone", 1000)}'
constants: 8.5 2.0 0.09
