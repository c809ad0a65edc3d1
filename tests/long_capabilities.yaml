# The capabilities whose tests take half a minute or more. CI runs every third entry, and the commit's hash chooses the
# first. The entries have the form of capabilities.yaml, and the longest come first, so that the thirds are about equal.

Slurm: runners/slurm/test_job.py::test_job_on_two_nodes_survives_time_limit_preemption_and_scancel
autoscaling: runners/engines/cluster/test_autoscaling.py::test_a_cluster_without_workers_grows_plays_and_shrinks
the distance of black-box models: runners/convergence/mmd/test_default_models.py::test_simulated_time_on_ray_has_the_curve_of_virtual_also_after_a_resume
the core without its features: repository/test_core_alone.py::test_a_gaussian_game_converges_without_the_features
every way to write a module, in rounds: agents/models/neural/contract/test_stacks.py::test_players_without_incoming_edges_send_what_they_send_alone[rounds]
every way to write a module, in simulated time: agents/models/neural/contract/test_stacks.py::test_players_without_incoming_edges_send_what_they_send_alone[virtual]
every way to write a module, on Ray: agents/models/neural/contract/test_stacks.py::test_players_without_incoming_edges_send_what_they_send_alone[ray]
a plain module with a killed actor: runners/engines/cluster/simulated/test_killed_module.py::test_a_gan_with_a_killed_actor_equals_virtual
several hosts: runners/engines/cluster/test_three_hosts.py::test_a_host_that_loses_its_power_takes_nothing_with_it
pauses and forks on Ray: runners/live/test_on_ray.py::test_pauses_forks_and_continued_runs_on_ray
placement on nodes: runners/engines/cluster/test_cluster_placement.py::test_actors_live_where_the_deployment_says_and_rounds_are_the_same_everywhere
the choice of an engine: runners/cli/test_chosen_engine.py::test_results_do_not_depend_on_the_chosen_engine
attacks on groups of rows: runners/audits/test_false_alarms.py::test_every_attack_keeps_its_rate_of_false_alarms[groups-25]
published claims: runners/studies/test_claims.py::test_the_small_claims_hold
membership inference: runners/audits/test_audit.py::test_the_command_tells_a_verdict_and_writes_a_page
tuning: runners/studies/tuning/test_equal_terms.py::test_settings_are_chosen_on_validation_rows_and_scored_on_test_rows
a forecast of rows on other nodes: runners/own_data/test_forecast.py::test_rows_that_stay_with_their_players_give_a_forecast_unless_they_have_a_budget
resuming a study: runners/studies/playing/test_study.py::test_a_study_killed_in_the_middle_ends_with_the_same_table
a study that loses a node: runners/studies/playing/test_retries.py::test_trials_of_a_lost_node_are_retried_on_a_new_one[tasks]
players that join and leave on Ray: runners/engines/cluster/test_cluster_elastic.py::test_processes_come_and_go_with_their_players_and_who_comes_back_goes_on
