tables:
  agreement:
    text: |
      | result | letters | power plant | images |
      |---|---|---|---|
      | measured ÷ predicted distance | {convergence-letters: min(trials.lowest_ratio()):.2} to {convergence-letters: max(trials.highest_ratio()):.2} | {convergence-power-plant: min(trials.lowest_ratio()):.2} to {convergence-power-plant: max(trials.highest_ratio()):.2} | {convergence-fashion: min(trials.lowest_ratio()):.2} to {convergence-fashion: max(trials.highest_ratio()):.2} |
      | measurements within 15 % of the prediction | {convergence-letters: sum(trials.within_15()):.0} of {convergence-letters: sum(trials.records()):.0} | {convergence-power-plant: sum(trials.within_15()):.0} of {convergence-power-plant: sum(trials.records()):.0} | {convergence-fashion: sum(trials.within_15()):.0} of {convergence-fashion: sum(trials.records()):.0} |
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
      | one of each, on Ray | 0.5 | {convergence-mixed: equilibrium_error_rms():.3} | {convergence-mixed: mmd_predicted():.3} | {convergence-mixed: sum(trials.outcome() == "converged"):.0} of 1 | {convergence-mixed: 100 * accuracy_mean():.1} | {convergence-mixed: membership_auc():.2} |
  forecasts:
    text: |
      | result | letters | power plant | images |
      |---|---|---|---|
      | forecast ÷ played time | {forecast-letters: sum(trials.lowest_ratio()):.2} to {forecast-letters: sum(trials.highest_ratio()):.2} | {forecast-power-plant: sum(trials.lowest_ratio()):.2} to {forecast-power-plant: sum(trials.highest_ratio()):.2} | {forecast-fashion: sum(trials.lowest_ratio()):.2} to {forecast-fashion: sum(trials.highest_ratio()):.2} |
      | pairs of graphs in the right order | {forecast-letters: sum(trials.right_pairs()):.0} of {forecast-letters: sum(trials.pairs()):.0} | {forecast-power-plant: sum(trials.right_pairs()):.0} of {forecast-power-plant: sum(trials.pairs()):.0} | {forecast-fashion: sum(trials.right_pairs()):.0} of {forecast-fashion: sum(trials.pairs()):.0} |
      | forecast ÷ the run's own estimate of the noise floor | {forecast-letters: sum(trials.lowest_floor_ratio()):.2} to {forecast-letters: sum(trials.highest_floor_ratio()):.2} | {forecast-power-plant: sum(trials.lowest_floor_ratio()):.2} to {forecast-power-plant: sum(trials.highest_floor_ratio()):.2} | {forecast-fashion: sum(trials.lowest_floor_ratio()):.2} to {forecast-fashion: sum(trials.highest_floor_ratio()):.2} |
      | runs that converged or settled within the chosen moves | {forecast-letters: sum(trials.with_verdict()):.0} of {forecast-letters: sum(trials.runs()):.0} | {forecast-power-plant: sum(trials.with_verdict()):.0} of {forecast-power-plant: sum(trials.runs()):.0} | {forecast-fashion: sum(trials.with_verdict()):.0} of {forecast-fashion: sum(trials.runs()):.0} |
  design:
    record: forecast-design
    text: |
      | data | rounds: proposed | regular | exponential | MB: proposed | regular | exponential | played: proposed | regular |
      |---|---|---|---|---|---|---|---|---|
      | letters | {mean(trials.rounds("letters", "proposed")):.1} | {mean(trials.rounds("letters", "random regular")):.1} | {mean(trials.rounds("letters", "exponential")):.1} | {mean(trials.megabytes("letters", "proposed")):.1} | {mean(trials.megabytes("letters", "random regular")):.1} | {mean(trials.megabytes("letters", "exponential")):.1} | {mean(trials.played_rounds("letters", "proposed")):.1} | {mean(trials.played_rounds("letters", "random regular")):.1} |
      | Fashion-MNIST | {mean(trials.rounds("fashion", "proposed")):.1} | {mean(trials.rounds("fashion", "random regular")):.1} | {mean(trials.rounds("fashion", "exponential")):.1} | {mean(trials.megabytes("fashion", "proposed")):.1} | {mean(trials.megabytes("fashion", "random regular")):.1} | {mean(trials.megabytes("fashion", "exponential")):.1} | {mean(trials.played_rounds("fashion", "proposed")):.1} | {mean(trials.played_rounds("fashion", "random regular")):.1} |
      | letters, dealt at random | {forecast-design-sites: mean(trials.rounds("alike", "proposed")):.1} | {forecast-design-sites: mean(trials.rounds("alike", "random regular")):.1} | {forecast-design-sites: mean(trials.rounds("alike", "exponential")):.1} | {forecast-design-sites: mean(trials.megabytes("alike", "proposed")):.1} | {forecast-design-sites: mean(trials.megabytes("alike", "random regular")):.1} | {forecast-design-sites: mean(trials.megabytes("alike", "exponential")):.1} |  |  |
      | 65 real schools | {forecast-design-sites: mean(trials.rounds("schools", "proposed")):.1} | {forecast-design-sites: mean(trials.rounds("schools", "random regular")):.1} | {forecast-design-sites: mean(trials.rounds("schools", "exponential")):.1} | {forecast-design-sites: mean(trials.megabytes("schools", "proposed")):.1} | {forecast-design-sites: mean(trials.megabytes("schools", "random regular")):.1} | {forecast-design-sites: mean(trials.megabytes("schools", "exponential")):.1} |  |  |
  sources:
    record: source-shares
    text: |
      | result | letters | images | blurred digits |
      |---|---|---|---|
      | error of the shares | {min(trials.error("letters", "skewed")):.3} to {max(trials.error("letters", "skewed")):.3} | {min(trials.error("fashion", "skewed")):.3} to {max(trials.error("fashion", "skewed")):.3} | {min(trials.error("blur", "all listen")):.3} to {max(trials.error("blur", "all listen")):.3} |
      | distance to the pooled data after 16 rounds ÷ its forecast | {min(trials.pooled_ratio("letters", "long")):.2} to {max(trials.pooled_ratio("letters", "long")):.2} | {min(trials.pooled_ratio("fashion", "long")):.2} to {max(trials.pooled_ratio("fashion", "long")):.2} | |
figures:
  convergence-letters:
    - 'ring {-trials.rate("ring", "rounds"):.2}, predicted {-trials.predicted_rate("ring", "rounds"):.2}, asynchronous {-trials.rate("ring", "asynchronous"):.2}'
    - 'complete {-trials.rate("complete", "rounds"):.2}, predicted {-trials.predicted_rate("complete", "rounds"):.2}, asynchronous {-trials.rate("complete", "asynchronous"):.2}'
  convergence-scores:
    - 'distance {trials.distance("fashion", moves=4):.3} to {trials.distance("fashion", moves=12):.3}'
    - 'score {100 * trials.score("fashion", moves=4):.1} to {100 * trials.score("fashion", moves=12):.1}'
  forecast-power-plant:
    - '{sum(trials.with_verdict()) - sum(trials.at_most_twice()):.0} runs'
  forecast-sites:
    - '{max(trials.seconds()):.1} s and {max(trials.megabytes()):.0} MB'
  forecast-clinics:
    - '{sum(trials.forecast_seconds()):.1} s against {sum(trials.play_seconds()):.1} s'
  nash-faults:
    - 'failed {sum(trials.failed_players("x")) + sum(trials.failed_players("y")) + sum(trials.failed_players("c3")) + sum(trials.failed_players("code")):.0}'
  source-shares:
    - 'own share {trials.own_share("blur", "one deaf"):.2}, predicted {trials.predicted("blur", "one deaf"):.2}'
  convergence-models:
    - '{trials.final("naive Bayes"):.3}, {trials.final("one deaf"):.3} and {trials.final("five kinds"):.3}'
  convergence-power-plant:
    - 'first {(mean(trials.first("ring", "asynchronous")) + mean(trials.first("complete", "asynchronous"))) / 2:.3}'
    - 'final {(mean(trials.final("ring", "asynchronous")) + mean(trials.final("complete", "asynchronous"))) / 2:.3}'
  nash-honest:
    - '{sum(trials.accused()):.0} accused, largest ratio {max(trials.ratio()):.2}'
  nash-cost:
    - '{added_percent("letters"):.1} % and {added_percent("fashion"):.1} %'
constants: 30 15 0.2 0.5 0.8
