tables:
  agreement:
    text: |
      | result | letters | power plant | images |
      |---|---|---|---|
      | measured ÷ predicted distance | {convergence-letters: min(trials.lowest_ratio()):.2} to {convergence-letters: max(trials.highest_ratio()):.2} | {convergence-power-plant: min(trials.lowest_ratio()):.2} to {convergence-power-plant: max(trials.highest_ratio()):.2} | {convergence-fashion: min(trials.lowest_ratio()):.2} to {convergence-fashion: max(trials.highest_ratio()):.2} |
      | final distance ÷ predicted noise floor | {convergence-letters: min(trials.final() / trials.floor()):.1} to {convergence-letters: max(trials.final() / trials.floor()):.1} | {convergence-power-plant: min(trials.final() / trials.floor()):.1} to {convergence-power-plant: max(trials.final() / trials.floor()):.1} | {convergence-fashion: min(trials.final() / trials.floor()):.1} to {convergence-fashion: max(trials.final() / trials.floor()):.1} |
      | runs that converged | {convergence-letters: sum(trials.converged()):.0} | {convergence-power-plant: sum(trials.converged()):.0} | {convergence-fashion: sum(trials.converged()):.0} |
      | runs that settled with a model error | {convergence-letters: sum(trials.settled()):.0} | {convergence-power-plant: sum(trials.settled()):.0} | {convergence-fashion: sum(trials.settled()):.0} |
  networks:
    record: convergence-networks
    text: |
      | models | self-weight | distance | predicted | runs that converged, of three | accuracy | leak |
      |---|---|---|---|---|---|---|
      | mixture | 0.8 | {equilibrium_error_rms("mixture", 0.8):.3±} | {mmd_predicted("mixture", 0.8):.3} | {sum(trials.outcome("mixture", 0.8) == "converged"):.0} | {100 * accuracy_mean("mixture", 0.8):.1±} | {membership_auc("mixture", 0.8):.2} |
      | mixture | 0.2 | {equilibrium_error_rms("mixture", 0.2):.3±} | {mmd_predicted("mixture", 0.2):.3} | {sum(trials.outcome("mixture", 0.2) == "converged"):.0} | {100 * accuracy_mean("mixture", 0.2):.1±} | {membership_auc("mixture", 0.2):.2} |
      | `flow-matching` | 0.8 | {equilibrium_error_rms("flow-matching", 0.8):.3±} | {mmd_predicted("flow-matching", 0.8):.3} | {sum(trials.outcome("flow-matching", 0.8) == "converged"):.0} | {100 * accuracy_mean("flow-matching", 0.8):.1±} | {membership_auc("flow-matching", 0.8):.2} |
      | `flow-matching` | 0.2 | {equilibrium_error_rms("flow-matching", 0.2):.3±} | {mmd_predicted("flow-matching", 0.2):.3} | {sum(trials.outcome("flow-matching", 0.2) == "converged"):.0} | {100 * accuracy_mean("flow-matching", 0.2):.1±} | {membership_auc("flow-matching", 0.2):.2} |
      | VAE | 0.8 | {equilibrium_error_rms("vae", 0.8):.3±} | {mmd_predicted("vae", 0.8):.3} | {sum(trials.outcome("vae", 0.8) == "converged"):.0} | {100 * accuracy_mean("vae", 0.8):.1±} | {membership_auc("vae", 0.8):.2} |
      | VAE | 0.2 | {equilibrium_error_rms("vae", 0.2):.3±} | {mmd_predicted("vae", 0.2):.3} | {sum(trials.outcome("vae", 0.2) == "converged"):.0} | {100 * accuracy_mean("vae", 0.2):.1±} | {membership_auc("vae", 0.2):.2} |
      | GAN | 0.8 | {equilibrium_error_rms("gan", 0.8):.3±} | {mmd_predicted("gan", 0.8):.3} | {sum(trials.outcome("gan", 0.8) == "converged"):.0} | {100 * accuracy_mean("gan", 0.8):.1±} | {membership_auc("gan", 0.8):.2} |
      | GAN | 0.2 | {equilibrium_error_rms("gan", 0.2):.3±} | {mmd_predicted("gan", 0.2):.3} | {sum(trials.outcome("gan", 0.2) == "converged"):.0} | {100 * accuracy_mean("gan", 0.2):.1±} | {membership_auc("gan", 0.2):.2} |
  senders:
    record: convergence-senders
    text: |
      | models | sender | distance | predicted | accuracy | leak |
      |---|---|---|---|---|---|
      | VAE | `generate` | {equilibrium_error_rms("vae", "generate"):.3±} | {mmd_predicted("vae", "generate"):.3} | {100 * accuracy_mean("vae", "generate"):.1±} | {membership_auc("vae", "generate"):.2} |
      | VAE | `pass-on` | {equilibrium_error_rms("vae", "pass-on"):.3±} | {mmd_predicted("vae", "pass-on"):.3} | {100 * accuracy_mean("vae", "pass-on"):.1±} | {membership_auc("vae", "pass-on"):.2} |
      | GAN | `generate` | {equilibrium_error_rms("gan", "generate"):.3±} | {mmd_predicted("gan", "generate"):.3} | {100 * accuracy_mean("gan", "generate"):.1±} | {membership_auc("gan", "generate"):.2} |
      | GAN | `pass-on` | {equilibrium_error_rms("gan", "pass-on"):.3±} | {mmd_predicted("gan", "pass-on"):.3} | {100 * accuracy_mean("gan", "pass-on"):.1±} | {membership_auc("gan", "pass-on"):.2} |
  forecasts:
    text: |
      | result | letters | power plant | images |
      |---|---|---|---|
      | forecast ÷ played time | {forecast-letters: sum(trials.lowest_ratio()):.2} to {forecast-letters: sum(trials.highest_ratio()):.2} | {forecast-power-plant: sum(trials.lowest_ratio()):.2} to {forecast-power-plant: sum(trials.highest_ratio()):.2} | {forecast-fashion: sum(trials.lowest_ratio()):.2} to {forecast-fashion: sum(trials.highest_ratio()):.2} |
      | pairs of graphs in the right order | {forecast-letters: sum(trials.right_pairs()):.0} of {forecast-letters: sum(trials.pairs()):.0} | {forecast-power-plant: sum(trials.right_pairs()):.0} of {forecast-power-plant: sum(trials.pairs()):.0} | {forecast-fashion: sum(trials.right_pairs()):.0} of {forecast-fashion: sum(trials.pairs()):.0} |
  design:
    record: forecast-design
    text: |
      | data | rounds: proposed | regular | exponential | MB: proposed | regular | exponential | played: proposed | regular |
      |---|---|---|---|---|---|---|---|---|
      | letters | {mean(trials.rounds("letters", "proposed")):.1} | {mean(trials.rounds("letters", "random regular")):.1} | {mean(trials.rounds("letters", "exponential")):.1} | {mean(trials.megabytes("letters", "proposed")):.1} | {mean(trials.megabytes("letters", "random regular")):.1} | {mean(trials.megabytes("letters", "exponential")):.1} | {mean(trials.played_rounds("letters", "proposed")):.1} | {mean(trials.played_rounds("letters", "random regular")):.1} |
      | Fashion-MNIST | {mean(trials.rounds("fashion", "proposed")):.1} | {mean(trials.rounds("fashion", "random regular")):.1} | {mean(trials.rounds("fashion", "exponential")):.1} | {mean(trials.megabytes("fashion", "proposed")):.1} | {mean(trials.megabytes("fashion", "random regular")):.1} | {mean(trials.megabytes("fashion", "exponential")):.1} | {mean(trials.played_rounds("fashion", "proposed")):.1} | {mean(trials.played_rounds("fashion", "random regular")):.1} |
      | letters, dealt at random | {forecast-design-sites: mean(trials.rounds("alike", "proposed")):.1} | {forecast-design-sites: mean(trials.rounds("alike", "random regular")):.1} | {forecast-design-sites: mean(trials.rounds("alike", "exponential")):.1} | {forecast-design-sites: mean(trials.megabytes("alike", "proposed")):.1} | {forecast-design-sites: mean(trials.megabytes("alike", "random regular")):.1} | {forecast-design-sites: mean(trials.megabytes("alike", "exponential")):.1} |  |  |
      | 65 real schools | {forecast-design-sites: mean(trials.rounds("schools", "proposed")):.1} | {forecast-design-sites: mean(trials.rounds("schools", "random regular")):.1} | {forecast-design-sites: mean(trials.rounds("schools", "exponential")):.1} | {forecast-design-sites: mean(trials.megabytes("schools", "proposed")):.1} | {forecast-design-sites: mean(trials.megabytes("schools", "random regular")):.1} | {forecast-design-sites: mean(trials.megabytes("schools", "exponential")):.1} |  |  |
  design-networks:
    record: forecast-networks
    text: |
      | network and sites | rounds: design | for the data alone | asynchronous: design | for the data alone |
      |---|---|---|---|---|
      | Gaia, 11 | {1000 * mean(trials.played("gaia", "synchronous")):.0} | {1000 * mean(trials.played_baseline("gaia", "synchronous")):.0} | {1000 * mean(trials.played("gaia", "asynchronous")):.0} | {1000 * mean(trials.played_baseline("gaia", "asynchronous")):.0} |
      | AWS, 22 | {1000 * mean(trials.played("aws", "synchronous")):.0} | {1000 * mean(trials.played_baseline("aws", "synchronous")):.0} | {1000 * mean(trials.played("aws", "asynchronous")):.0} | {1000 * mean(trials.played_baseline("aws", "asynchronous")):.0} |
      | Géant, 40 | {1000 * mean(trials.played("geant", "synchronous")):.0} | {1000 * mean(trials.played_baseline("geant", "synchronous")):.0} | {1000 * mean(trials.played("geant", "asynchronous")):.0} | {1000 * mean(trials.played_baseline("geant", "asynchronous")):.0} |
      | Exodus, 79 | {forecast-networks-isp: 1000 * mean(trials.played("exodus", "synchronous")):.0} | {forecast-networks-isp: 1000 * mean(trials.played_baseline("exodus", "synchronous")):.0} | {forecast-networks-isp: 1000 * mean(trials.played("exodus", "asynchronous")):.0} | {forecast-networks-isp: 1000 * mean(trials.played_baseline("exodus", "asynchronous")):.0} |
      | Ebone, 87 | {forecast-networks-isp: 1000 * mean(trials.played("ebone", "synchronous")):.0} | {forecast-networks-isp: 1000 * mean(trials.played_baseline("ebone", "synchronous")):.0} | {forecast-networks-isp: 1000 * mean(trials.played("ebone", "asynchronous")):.0} | {forecast-networks-isp: 1000 * mean(trials.played_baseline("ebone", "asynchronous")):.0} |
      | PlanetLab, 100 | {1000 * mean(trials.played("planetlab", "synchronous")):.0} | {1000 * mean(trials.played_baseline("planetlab", "synchronous")):.0} | {1000 * mean(trials.played("planetlab", "asynchronous")):.0} | {1000 * mean(trials.played_baseline("planetlab", "asynchronous")):.0} |
figures:
  convergence-letters:
    - 'ring {-trials.rate("ring", "rounds"):.2}, asynchronous {-trials.rate("ring", "asynchronous"):.2}'
    - 'complete {-trials.rate("complete", "rounds"):.2}, asynchronous {-trials.rate("complete", "asynchronous"):.2}'
  convergence-scores:
    - 'distance {trials.distance("fashion", moves=4):.3} to {trials.distance("fashion", moves=12):.3}'
    - 'score {100 * trials.score("fashion", moves=4):.1} to {100 * trials.score("fashion", moves=12):.1}'
  nash-faults:
    - 'failed {sum(trials.failed_players("x")) + sum(trials.failed_players("y")) + sum(trials.failed_players("c3")) + sum(trials.failed_players("code")):.0}'
  nash-honest:
    - '{sum(trials.accused()):.0} accused'
unrecorded:
  python -m benchmarks.forecast.networks: 0.8 3.5
constants: 30 15 0.2 0.3 0.8
