"""Studies and timing scripts. Without this file, the package `benchmarks` that opacus installs would hide them."""
