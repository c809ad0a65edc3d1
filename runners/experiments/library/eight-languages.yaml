name: eight-languages
description: Eight players, each with one language and two of seven topics, exchange synthetic sentence features.
topology:
  generator: edges
  arguments: {edges: [[cs, de], [de, en], [en, fr], [fr, ru], [ru, es], [es, sw], [sw, zh], [zh, cs]]}
player_order: listed
alpha: {self_weight: 0.3}
data:
  source: sib200
  options: {part: train, topics_per_language: 2}
  test: {part: test}
  holdout: 0
  encoders: {text: {kind: sentence, options: {name: sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2}}}
  players:
    cs: {languages: [ces_Latn]}
    de: {languages: [deu_Latn]}
    en: {languages: [eng_Latn]}
    fr: {languages: [fra_Latn]}
    ru: {languages: [rus_Cyrl]}
    es: {languages: [spa_Latn]}
    sw: {languages: [swh_Latn]}
    zh: {languages: [zho_Hans]}
model: {kind: naive-bayes, options: {smoothing: 0.2}}
gossip: {sampling: stratified, balanced: false, encoding: plain}
play: {runner: rounds, moves: 10, samples: 700, measurements: 2}
variants:
  method:
    game: {}
    alone: {alpha.self_weight: 1.0, play.moves: 1}
    pooled: {alpha.self_weight: 1.0, play.moves: 1, data.pool: true}
