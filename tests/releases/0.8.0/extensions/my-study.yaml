# mine_study.py has the command.
experiment: ring
set: {data.rows: 10, data.spread: 0.3, play.moves: 20, play.samples: 200}
vary: {alpha.self_weight: [0.1, 0.5, 1.0]}
seeds: 5
paired: true
measure: [{kind: "mine_study:worst", options: {quantile: 0.0}}]
objective: max:worst
