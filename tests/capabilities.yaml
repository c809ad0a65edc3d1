# The slow tests that CI always runs: one for each capability. It adds a share of the others; see conftest.py.
# Each entry is a test function, of which the first slow case runs, or one case with its parameters in brackets.

# Engines and Ray
rounds on Ray equal the plain loop: agents/actors/test_actor_rounds.py::test_rounds_are_those_of_the_plain_loop_bit_for_bit
an actor restarts from its checkpoint: agents/actors/test_actor_failures.py::test_an_actor_that_died_goes_on_from_its_checkpoint_with_higher_numbers
lost and duplicate messages between actors: agents/actors/test_round_loop.py::test_late_lost_and_duplicate_packets_do_not_change_the_states
a session of Ray of its own: runners/engines/cluster/test_cluster.py::test_synchronous_play_in_a_session_of_its_own_has_the_states_of_rounds
asynchronous play in real time: runners/engines/cluster/test_cluster_audit.py::test_gossip_in_real_time_is_audited_by_the_batches_that_arrived
simulated time on Ray: runners/engines/cluster/simulated/test_equal_to_virtual.py::test_random_settings_give_the_observations_of_virtual
predictions for the own population: runners/runs/trained/test_populations.py::test_the_default_predictor_keeps_the_level_of_each_site
failures in simulated time: runners/engines/cluster/simulated/test_simulated_failures.py::test_a_restarted_process_changes_no_observation
recovery from killed actors: runners/engines/cluster/test_cluster_recovery.py::test_rounds_in_which_actors_are_killed_leave_what_undisturbed_ones_do
loopback only: runners/engines/cluster/test_cluster_loopback.py::test_a_session_on_loopback_listens_nowhere_else
no telemetry: runners/engines/cluster/test_telemetry.py::test_head_node_sends_no_request_and_leaves_the_home_folder_empty
GPU settings: runners/engines/cluster/test_gpu_runs.py::test_driver_without_a_gpu_plays_a_cuda_run
discrete-event simulation: runners/engines/local/test_virtual.py::test_a_run_resumes_exactly_at_every_observation
barriers and deadlines: runners/engines/local/test_waiting.py::test_a_run_that_waits_resumes_exactly
recurring graphs: runners/engines/local/test_recurring_graphs.py::test_a_run_converges_to_the_long_run_mean_but_not_to_that_of_other_graphs
arrays of players: runners/engines/fleet/test_fleet.py::test_the_floor_is_the_predicted_one
a user's engine: runners/engines/test_engine_objects.py::test_a_users_engine_gets_only_its_options_and_the_documented_arguments

# Theory
noise floor: runners/engines/local/test_floor.py::test_error_and_regret_settle_where_theory_says
convergence rate: runners/engines/local/test_floor.py::test_measured_speed_is_the_predicted_one
replay of a schedule: games/theory/replays/test_replay.py::test_runs_are_as_far_from_the_equilibrium_as_it_says
model collapse: games/theory/model_collapse/test_collapse.py::test_drift_and_loss_of_variance_are_the_predicted_ones
poisoning: games/theory/test_poison.py::test_play_comes_to_rest_where_it_is_predicted
joint tables: runners/engines/test_table_play.py::test_total_variation_to_the_oracle_is_within_3_standard_errors
graph design: runners/own_data/test_design.py::test_real_models_follow_the_forecast_of_a_proposal
stratified messages: runners/engines/test_stratified_play.py::test_the_floor_is_as_predicted_and_far_below_that_of_independent_rows
class-balanced messages: runners/engines/test_balanced.py::test_a_class_five_hops_away_arrives_in_full
diagnosis: runners/convergence/diagnosis/test_diagnosis.py::test_healthy_runs_raise_no_alarm
the demo: runners/experiments/library/test_demo.py::test_mixed_models_converge_gain_and_write_a_report

# Exchanges
parameters on Ray: agents/exchange/parameters/test_on_ray.py::test_synchronous_ray_equals_rounds
parameters of networks: agents/exchange/parameters/test_networks.py::test_default_settings_teach_every_class_to_players_that_have_one
pairwise averaging: games/exchange/test_pairwise.py::test_the_complete_graph_has_boyds_rate
push-sum: games/exchange/test_methods.py::test_push_sum_reaches_the_mean_on_a_directed_graph_where_d_psgd_does_not
relaying and flooding: agents/exchange/forwarding/test_forwarding.py::test_checkpoints_on_a_rough_network_resume_to_the_same_result
consensus distance: runners/convergence/test_consensus.py::test_a_study_has_the_curve_and_the_columns
learned weights: agents/weighting/learned/test_rule.py::test_simulation_resumes_exactly
attacks and defences: runners/experiments/sections/test_hostility.py::test_defended_players_are_nearer_to_the_honest_equilibrium_as_predicted
a user's methods: extending/test_methods.py::test_interrupted_run_resumes_to_the_same_files

# Models
default model of tables: runners/experiments/derived/test_table_quality.py::test_defaults_are_nearer_to_pooled_scikit_learn_than_to_training_alone
a new default generator: runners/experiments/derived/test_descriptions.py::test_a_new_default_gets_scores_a_gain_and_a_report
default model of arrays: runners/experiments/derived/test_quality.py::test_defaults_are_as_accurate_as_a_linear_model_on_the_pooled_rows
declared rules: agents/models/trees/test_tree_rules.py::test_generated_and_completed_rows_keep_the_rules
estimators as generators: agents/models/test_estimator.py::test_black_boxes_reach_the_predicted_equilibrium
a plain module with a budget: runners/experiments/sections/model/test_plain_modules.py::test_with_a_budget_a_module_sees_no_private_image[4.0]
a Lightning module: agents/models/neural/modules/test_lightning.py::test_a_player_that_is_restored_after_each_move_has_the_weights_of_lightnings_trainer[Scheduled]
a compiled module: agents/models/neural/modules/test_compiled.py::test_a_compiled_object_plays[False]
averaged modules: agents/models/neural/modules/test_averaged.py::test_sites_with_other_means_and_spreads_end_at_the_pooled_moments
every way to write a module, in a stack: agents/models/neural/contract/test_stacks.py::test_a_group_sends_what_each_player_sends_alone
hierarchical VAE: agents/models/neural/test_hvae.py::test_it_keeps_the_protocol
flows: agents/models/neural/test_flow.py::test_flows_keep_to_the_protocol
diffusion: agents/models/neural/test_diffusion.py::test_it_plays_by_the_protocol
language models: agents/models/neural/language_models/test_language.py::test_it_plays_by_the_protocol
different models in one game: runners/experiments/sections/model/test_neural_games.py::test_three_kinds_of_models_play_one_game
personal networks: agents/personal/test_continual.py::test_a_stored_run_loads_its_classifier
personal scikit-learn models: agents/models/scikit_learn/test_own_fit.py::test_results_equal_those_of_the_estimator_also_after_loading
several modalities: runners/evaluation/test_modalities.py::test_run_warns_and_reports_the_accuracy_of_each_player

# Data
own data in one command: runners/cli/test_run_path.py::test_written_file_replays_the_game
formats of tables: games/data/readers/tables/test_table.py::test_every_format_holds_the_same
containers of images: runners/experiments/sections/data/test_containers.py::test_images_give_the_same_game_from_each_container
pretrained encoders: runners/experiments/sections/data/test_sources.py::test_pretrained_encoders_load_from_a_folder
rows that players read themselves: runners/experiments/test_where.py::test_players_of_files_of_their_own_are_the_same_to_the_last_bit
prepared rows: prepared_rows/test_hashes.py::test_a_draft_prepares_the_recorded_rows
export of synthetic data: runners/runs/trained/test_generate.py::test_every_format_is_read_back_as_it_was_generated
conditional generation: runners/runs/trained/test_conditions.py::test_rows_have_the_given_cells

# Privacy
the option --epsilon: runners/cli/test_epsilon.py::test_a_default_private_run_on_arrays_learns_and_does_not_diverge
private tables: agents/releases/tables/test_adaptive_tables.py::test_release_costs_at_most_the_budget_and_depends_only_on_the_noisy_answers
releases and senders on all engines: agents/stages/test_contract.py::test_all_engines_end_with_the_same_generators[fit]
private arrays: agents/releases/arrays/test_privacy_cost.py::test_adaptive_release_costs_at_most_the_budget_and_depends_only_on_the_noisy_answers
private predictors: agents/models/ensemble/test_stacking.py::test_checkpoint_restores_the_predictions
no unprotected step from file to message: runners/experiments/sections/privacy/fixed_noise/test_without_ranges.py::test_a_replaced_row_changes_no_message_without_declared_bounds
DP-SGD: runners/experiments/sections/privacy/test_network_privacy.py::test_a_run_spends_its_budget_and_no_more
secret noise: runners/runs/test_secret_releases.py::test_later_commands_draw_no_release
the leak of a run: runners/audits/test_quick_leak.py::test_run_reports_its_leak_and_can_be_audited
verdicts on short honest runs: runners/convergence/diagnosis/test_honest_games.py::test_five_moves_of_the_demo_accuse_nobody
rows to predict: runners/runs/trained/test_new_rows.py::test_a_table_gives_the_same_rows_for_tests_and_predictions[schema-regular]
dependence in generated tables: agents/releases/tables/test_fidelity.py::test_no_pair_of_columns_is_clearly_weaker_than_with_plain_trees[houses]
no private row in a run: runners/audits/test_boundary.py::test_no_byte_of_a_run_is_that_of_a_private_row

# Runs and reports
resuming after a kill: runners/runs/test_resume.py::test_a_run_killed_by_sigkill_releases_its_lock_and_resumes_exactly
a full disk: runners/runs/test_full_disk.py::test_resuming_stores_what_an_undisturbed_run_stores
remote storage: runners/storage/test_storage.py::test_a_run_elsewhere_resumes
trackers: runners/runs/test_observers.py::test_a_run_from_the_command_line_is_watched
the output of --json: runners/cli/test_command.py::test_json_is_one_object_on_standard_output_and_nothing_else
the answer of a run: runners/reports/answer/test_answer.py::test_terminal_shows_the_stored_answer_on_one_screen
the report in a browser: runners/reports/test_report_browser.py::test_the_slider_moves_the_graph_and_nothing_is_asked_of_a_network
watching a run: runners/reports/test_watch.py::test_a_run_is_followed_from_before_its_first_record_to_its_end
invalid experiment files: fuzz/test_surfaces.py::test_an_input_is_accepted_or_refused_by_name[experiment files]

# Studies
parallel trials: runners/studies/playing/test_study.py::test_trials_are_played_side_by_side_in_workers_and_those_that_raise_stop_no_other
a study of own data: runners/cli/test_study_path.py::test_the_written_file_resumes_the_study
reuse of trials: runners/studies/reuse/test_reuse.py::test_only_changed_trials_are_played_and_the_result_is_that_of_a_new_study
byte budgets: runners/studies/planning/test_within_budgets.py::test_all_classes_arrive_within_the_budget
tests of differences: runners/studies/ranking/test_differences.py::test_the_command_compares_with_a_reference
comparing runs: runners/studies/test_compare.py::test_results_are_saved_for_a_paper
the benchmark: runners/bench/test_recorded.py::test_recorded_results_are_reproduced

# Packaging and releases
the wheel: repository/test_packaging.py::test_the_command_is_declared_and_can_be_loaded
the site: manual/test_site.py::test_links_to_examples_lead_to_the_gallery
records of format 9: releases/test_stored.py::test_every_record_is_read_and_nothing_is_written[0.9.0]
records of the oldest release: releases/test_stored.py::test_every_record_is_read_and_nothing_is_written[0e8a37a]
checkpoints of the newest release: releases/test_resuming.py::test_a_killed_run_resumes[0.11.0-killed-virtual]
models of the newest release: releases/test_resuming.py::test_a_killed_run_resumes[0.11.0-killed-tables]
outputs of the oldest release: releases/test_outputs.py::test_stored_folders_give_their_recorded_outputs[0e8a37a/runs]
outputs of the newest release: releases/test_outputs.py::test_stored_folders_give_their_recorded_outputs[0.11.0/own]
outputs of a module in format 9: releases/test_outputs.py::test_stored_folders_give_their_recorded_outputs[0.9.0/own]
outputs of an encoder in format 5: releases/test_outputs.py::test_stored_folders_give_their_recorded_outputs[0.5.0/own]
killed runs of the newest release: releases/test_published.py::test_programs_and_killed_runs[killed-*]
privacy noise of the newest release: releases/test_resuming.py::test_a_finished_run_plays_on[0.11.0-private]
a module of the newest release: releases/test_own_games.py::test_a_module_keeps_what_it_has_learned[0.11.0]
a study of the newest release: releases/test_stored.py::test_a_study_goes_on[0.11.0]
Ray checkpoints of the newest release: releases/test_stored.py::test_players_on_ray_go_on_from_their_own_checkpoints[0.11.0-killed-ray-rounds]
experiments of the last release: releases/test_programs.py::test_built_in_experiments_are_read_and_keep_their_names

# The manual
modalities from Python: manual/test_data.py::test_the_guide_to_modalities_brings_labels_to_a_table_in_fifteen_lines
the README: manual/test_pages.py::test_the_readme[python]
the first tutorial: manual/test_first_game.py::test_the_first_game
