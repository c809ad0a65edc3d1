name: languages
description: Twelve n-gram models, one per language, learn each other's words.
cares_about: all
topology:
  generator: edges
  arguments:
    edges: [[en, nl], [en, fr], [nl, fr], [nl, de], [fr, de], [fr, es], [es, pt], [fr, it], [it, de], [de, pl], [de, cs], [pl, cs], [it, sr], [sr, bg], [bg, ru]]
player_order: listed
alpha: {self_weight: {en: 0.5, fr: 0.3, de: 0.3, sr: 0.5, pt: 0.3, default: 0.4}}
data:
  source: words
  options: {languages: [en, nl, fr, de, es, pt, it, pl, cs, sr, bg, ru], rows: 2000, length: 12}
  split: {kind: label, options: {classes_per_player: 1}}
  judge: true
model:
  kind: ngram
  release: public  # A good model of words generates real words.
  options: {order: 6, smoothing: 0.3, variables: [latin]}
  players:
    sr: {options: {variables: [latin, cyrillic]}}
    bg: {options: {variables: [cyrillic]}}
    ru: {options: {variables: [cyrillic]}}
play: {runner: rounds, moves: 30, samples: 1000, measure: 2000, measurements: 11}
