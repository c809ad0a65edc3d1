"""The names that released versions used in `games`. `topology._compat.hook` explains the tables."""

from ...topology._compat.adapters import Adapter, old_members, takes_old

MOVED: dict[str, dict[str, str]] = {
    "games": {
        "agents.weighting.guard": "EnergyTest energy_test features",
        "games.adversaries": (
            "CONDUCTS=ATTACKS Conduct=Attack ConductError=AttackError DefenceError Flooder FreeRider Liar Mute "
            "Poisoner Screen Trust clipped"
        ),
        "games.data": (
            "Alphabet DatasetCorrupt DatasetError DatasetNotFound DatasetOptionError Lexicon Shard SplitError "
            "WordError WordList class_counts holdout load_breast_cancer load_built_polymnist load_digits "
            "load_medmnist load_mnist_format load_npz load_published_polymnist load_random_tables load_words "
            "read_word_list split_by_label split_dirichlet split_few split_iid split_quantity split_sizes split_whole"
        ),
        "games.families": (
            "Cells Exponential FAMILIES GaussianDiagonal GaussianFull MOST_CELLS Poisson Product TableSizeError "
            "completed synthetic_anchor synthetic_data synthetic_family"
        ),
        "games.fleet": (
            "ARRAY_GRAPHS FleetOracle=FleetClosedForm FleetSchedule Floor NoShortcutError array_graph predict_fleet "
            "synthetic_fleet"
        ),
        "games.model_traits": "Tabulated",
        "games.player_spec": "DataSummary MAX_ROWS class_histogram label_of without_rows",
        "games.privacy": "PrivacyError PrivacySpent noise_multiplier release_noise released_mean",
        "games._compat.released": (
            "Schedule TableForecast Tracking conduct_for dual_residual equilibria forecast_tables predict_tracking "
            "total_variation_law tracking_error"
        ),
        "games.space": "Kind",
        "games.theory": (
            "Collapse Linearised Mode NoClosedFormError Oracle=ClosedForm Poisoned PrivacyCost TableConvergenceError "
            "TableEquilibrium TableGame TableOracle=TableClosedForm TableSource honest_players "
            "oracle_of=closed_form_of poisoned_equilibrium predict_collapse predict_poisoned predict_privacy "
            "predict_tables predicted_mixtures table_equilibrium total_variation"
        ),
    },
}

GONE: dict[str, str] = {}

MODULES: dict[str, str] = {
    "games.collapse": "games.theory",
    "games.data.adult": "games.data.sets.adult",
    "games.data.bundled": "games.data.sets.bundled games.data",
    "games.data.cells": "games.data.tables.columns",
    "games.data.census": "games.data.sets.census",
    "games.data.columns": "games.data.tables.columns",
    "games.data.dataset": (
        "games.data.cache games.data.errors games.data.matching games.data.tables.column_names "
        "games.data.tables.columns"
    ),
    "games.data.dates": "games.data.tables.dates",
    "games.data.downloads": "games.data.sets.downloads",
    "games.data.gap_variables": "games.data.tables.gap_variables",
    "games.data.heart_disease": "games.data.sets.heart_disease",
    "games.data.identifiers": "games.data.tables.identifiers",
    "games.data.mnist": "games.data.sets.mnist",
    "games.data.polymnist": "games.data.sets.mnist",
    "games.data.quotes": "games.data.tables.files.quotes",
    "games.data.registry": "games.data.sets.bundled",
    "games.data.schema": "games.data.tables.schema",
    "games.data.statistical_files": "games.data.tables.files.statistical_files",
    "games.data.stored_types": "games.data.tables.stored_types",
    "games.data.table": "games.data.tables.table",
    "games.data.tables.quotes": "games.data.tables.files.quotes",
    "games.data.tables.statistical_files": "games.data.tables.files.statistical_files",
    "games.data.tables.table": "games.data.tables.files.cells",
    "games.data.tables.value_labels": "games.data.tables.files.value_labels",
    "games.data.time_zones": "topology._support.time_zones",
    "games.data.value_labels": "games.data.tables.files.value_labels",
    "games.data.words": "games.data.sets.words",
    "games.encoding": "games.messages.encoding",
    "games.fleet.arrays": "games.fleet.game",
    "games.fleet.game": "games.fleet.blocks games.fleet.closed_form games.fleet.graphs games.fleet.message_noise",
    "games.fleet.graphs": "games.fleet.game",
    "games.gossip": "games.peer_sampling games._compat.released",
    "games.grid": "games.data.tables.grid",
    "games.listening": "games.game",
    "games.player_spec": "games.errors games.gossip games.model_traits games._compat.released games.step_size",
    "games.released": "games._compat.released",
    "games.rounding": "games.messages.rounding",
    "games.rules": "games.data.tables.rules",
    "games.scripts": "games.data.sets.words",
    "games.stratified": "games.messages.stratified",
    "games.theory.curation": "games.theory.costs",
    "games.theory.design": "games.theory.graph_design.design",
    "games.theory.error_model": "games.theory.graph_design.error_model",
    "games.theory.noise_floor": "games.theory.prediction",
    "games.theory.real_share": "games.theory.collapse",
    "games.theory.regret_noise": "games.theory.prediction",
    "games.theory.tables": "games.theory.joint_tables",
    "games.theory.true_means": "games.theory.graph_design.true_means",
    "games.theory.weight_search": "games.theory.graph_design.weight_search",
    "games.verifier": "games.adversaries",
}

_BY_VERSION = ("games._compat.rule_versions.load_by_version", "rules_version", "simple_kinds")

ADAPTERS: dict[str, dict[str, list[Adapter]]] = {
    "games.data.dataset": {"dataset_of": [takes_old(*_BY_VERSION)]},
    "games.data.media.paired": {"load_paired_table": [takes_old(*_BY_VERSION)]},
    "games.data.npz": {"load_npz": [takes_old(*_BY_VERSION, path="file")]},
    "games.data.tables.table": {"load_table": [takes_old(*_BY_VERSION)]},
    "games.data.texts": {"load_texts": [takes_old(*_BY_VERSION)]},
    "games.families.base": {"ExponentialFamily": [old_members(sample_rows="games._compat.released.one_row_each")]},
    "games.fleet.prediction": {"predict_fleet": [takes_old(oracle="closed_form")]},
    "games.gossip": {"Gossip": [takes_old(keep="memory"), old_members(keep="keeps.window")]},
    "games.phases": {"Phases": [old_members(look="runners._compat.released.look_at_present")]},
    "games.player_spec": {"PlayerSpec": [old_members(anchor="private_mean")]},
    "games.theory.prediction": {
        "predict": [takes_old(oracle="closed_form")],
        "predict_tables": [takes_old(oracle="closed_form")],
    },
    "games.theory.schedule": {
        "Schedule": [
            old_members(called=True, instant="games._compat.released.instant", picks="games._compat.released.picks")
        ]
    },
}
