recorded:
  languages:
    - 'language shares is {mean_total_variation()}'
  writers-ecosystem:
    - 'the loss is {points.bits_per_byte("one")[points.held_out("one").argmax()]} bits per byte with one model, {points.bits_per_byte("four")[points.held_out("four").argmax()]} with four, and {points.bits_together("four")[points.held_out("four").argmax()]}'
  defaults-language:
    - 'test texts from {bits_untouched("game")} to {bits_per_byte("game")} bits per byte in 40 steps. They reach {bits_per_byte("alone")} alone, and one model on the pooled texts reaches {bits_per_byte("pooled")}'
timings:
  python benchmarks/timing/language_memory.py distilbert/distilgpt2: 4.3 2.1
constants: 0.001 2.0 4.0 80
