"""The names that released versions used in `games`. `topology._compat.hook` explains the tables."""

from ...topology._compat.adapters import Adapter, old_members, takes_old

MOVED: dict[str, dict[str, str]] = {
    "games.adversaries": {"games.adversaries": "Occasion=AttackContext Speech=AttackOutput"},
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
        "games.player_spec": "MAX_ROWS",
        "games.specs.classes": "class_histogram label_of",
        "games.specs.data_summary": "DataSummary",
        "games.specs.lean": "without_rows",
        "games.privacy": "PrivacyError PrivacySpent noise_multiplier release_noise released_mean",
        "games._compat.released": (
            "Schedule TableForecast Tracking conduct_for dual_residual equilibria forecast_tables predict_tracking "
            "total_variation_law tracking_error"
        ),
        "games.variables.variable": "Kind",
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
    "games.balancing": "games.checks.balancing",
    "games.collapse": "games.theory",
    "games.data.adult": "games.data.sets.adult",
    "games.data.arrays": "games.data.readers.arrays.conversion",
    "games.data.bundled": "games.data.sets.bundled games.data",
    "games.data.cache": "topology._support.cache",
    "games.data.cells": "games.data.preprocessing.columns.columns",
    "games.data.census": "games.data.sets.census",
    "games.data.classes": "games.data.preprocessing.classes",
    "games.data.columns": "games.data.preprocessing.columns.columns",
    "games.data.dataset": (
        "topology._support.cache games.data.errors games.data.preprocessing.matching "
        "games.data.readers.tables.column_names games.data.preprocessing.columns.columns"
    ),
    "games.data.dates": "games.data.preprocessing.columns.dates",
    "games.data.downloads": "games.data.sets.downloads",
    "games.data.folder_parts": "games.data.readers.folder_parts",
    "games.data.gap_variables": "games.data.preprocessing.columns.gap_variables",
    "games.data.heart_disease": "games.data.sets.heart_disease",
    "games.data.identifiers": "games.data.preprocessing.columns.identifiers",
    "games.data.images": "games.data.readers.media.images",
    "games.data.index_lists": "games.data.partition.index_lists",
    "games.data.items": "games.data.readers.arrays.items",
    "games.data.matching": "games.data.preprocessing.matching",
    "games.data.media": "games.data.readers.media",
    "games.data.media.audio": "games.data.readers.media.audio",
    "games.data.media.encoders": "games.data.preprocessing.encoders.encoder",
    "games.data.media.feature_cache": "games.data.preprocessing.encoders.feature_cache",
    "games.data.media.folders": "games.data.readers.media.folders",
    "games.data.media.log_mel": "games.data.preprocessing.encoders.log_mel",
    "games.data.media.network_files": "games.data.preprocessing.encoders.network_files",
    "games.data.media.paired": "games.data.readers.media.paired",
    "games.data.media.patches": "games.data.preprocessing.encoders.patches",
    "games.data.media.pixels": "games.data.preprocessing.encoders.pixels",
    "games.data.media.progress": "games.data.preprocessing.encoders.progress",
    "games.data.media.values": "games.data.readers.media.values",
    "games.data.media.variables": "games.data.readers.media.variables",
    "games.data.mnist": "games.data.sets.mnist",
    "games.data.npz": "games.data.readers.arrays.npz",
    "games.data.parquet_images": "games.data.readers.media.parquet_images",
    "games.data.polymnist": "games.data.sets.mnist",
    "games.data.preprocessing.columns.columns": (
        "games.metadata.dates games.metadata.columns games.data.preprocessing.columns.number_cells "
        "games.data.preprocessing.columns.number_reader games.data.preprocessing.columns.frames"
    ),
    "games.data.preprocessing.columns.dates": "games.metadata.dates",
    "games.data.preprocessing.columns.gap_variables": "games.metadata.columns",
    "games.data.preprocessing.encoders.encoder": "games.metadata.same_encoders",
    "games.data.preprocessing.inferences": "games.metadata.inferences",
    "games.data.preprocessing.schemas.grid": "games.metadata.grid",
    "games.data.quotes": "games.data.readers.tables.quotes",
    "games.data.readers.texts": "games.metadata.texts",
    "games.data.registry": "games.data.sets.registry games.data.sets.bundled",
    "games.data.row_groups": "games.metadata.row_groups",
    "games.data.schema": "games.data.preprocessing.schemas.schema",
    "games.data.sets.mnist": "games.data.sets.medmnist games.data.sets.polymnist",
    "games.data.splits": (
        "games.data.partition.splits games.data.partition.dividing games.data.partition.owners "
        "games.data.partition.shards"
    ),
    "games.data.statistical_files": "games.data.readers.tables.statistical_files",
    "games.data.stored_types": "games.data.preprocessing.columns.stored_types",
    "games.data.strings": "games.data.readers.strings",
    "games.data.table": "games.data.readers.tables.table",
    "games.data.tables": "games.data.readers.tables",
    "games.data.tables.allowed": "games.data.preprocessing.schemas.allowed",
    "games.data.tables.column_names": "games.data.readers.tables.column_names",
    "games.data.tables.columns": "games.data.preprocessing.columns.columns",
    "games.data.tables.conversion": "games.data.preprocessing.columns.conversion",
    "games.data.tables.dates": "games.data.preprocessing.columns.dates",
    "games.data.tables.declared_rules": "games.data.preprocessing.schemas.declared_rules",
    "games.data.tables.encoding": "games.data.preprocessing.columns.encoding",
    "games.data.tables.files": "games.data.readers.tables",
    "games.data.tables.files.binary_formats": "games.data.readers.tables.binary_formats",
    "games.data.tables.files.cells": "games.data.readers.tables.cells",
    "games.data.tables.files.delimited": "games.data.readers.tables.delimited",
    "games.data.tables.files.json_records": "games.data.readers.tables.json_records",
    "games.data.tables.files.layout": "games.data.readers.tables.layout",
    "games.data.tables.files.quotes": "games.data.readers.tables.quotes",
    "games.data.tables.files.statistical_files": "games.data.readers.tables.statistical_files",
    "games.data.tables.files.table_file": "games.data.readers.tables.table_file",
    "games.data.tables.files.value_labels": "games.data.readers.tables.value_labels",
    "games.data.tables.gap_variables": "games.data.preprocessing.columns.gap_variables",
    "games.data.tables.grid": "games.metadata.grid",
    "games.data.tables.hugging_face": "games.data.readers.tables.hugging_face",
    "games.data.tables.identifiers": "games.data.preprocessing.columns.identifiers",
    "games.data.tables.inference": "games.data.preprocessing.columns.inference",
    "games.data.tables.known_columns": "games.data.preprocessing.columns.known_columns",
    "games.data.tables.quotes": "games.data.readers.tables.quotes",
    "games.data.tables.rule_check": "games.data.preprocessing.schemas.rule_check",
    "games.data.tables.rule_syntax": "games.data.preprocessing.schemas.rule_syntax",
    "games.data.tables.rules": "games.data.preprocessing.schemas.rules",
    "games.data.tables.schema": "games.data.preprocessing.schemas.schema",
    "games.data.tables.selection": "games.data.preprocessing.columns.selection",
    "games.data.tables.statistical_files": "games.data.readers.tables.statistical_files",
    "games.data.tables.stored_types": "games.data.preprocessing.columns.stored_types",
    "games.data.tables.table": "games.data.readers.tables.table games.data.readers.tables.cells",
    "games.data.tables.value_labels": "games.data.readers.tables.value_labels",
    "games.data.texts": "games.data.readers.texts",
    "games.data.time_zones": "topology._support.time_zones",
    "games.data.value_labels": "games.data.readers.tables.value_labels",
    "games.data.words": "games.data.sets.words",
    "games.encoding": "games.messages.encoding",
    "games.fleet.arrays": "games.fleet.game",
    "games.fleet.game": "games.fleet.blocks games.fleet.closed_form games.fleet.graphs games.fleet.message_noise",
    "games.fleet.graphs": "games.fleet.game",
    "games.game": "games.checks.privacy_caveats games.gossip games.training_weights",
    "games.gossip": "games.peer_sampling games._compat.released",
    "games.grid": "games.metadata.grid",
    "games.listening": "games.game",
    "games.player_spec": (
        "games.errors games.gossip games.model_traits games._compat.released games.step_size games.specs.classes "
        "games.specs.lean games.specs.rows games.specs.task"
    ),
    "games.space": (
        "games.variables.variable games.variables.pixels games.checks.model_space games.variables.row_matrix "
        "topology._support.values.counts"
    ),
    "games.privacy": "games.checks.privacy_caveats",
    "games.released": "games._compat.released",
    "games.rounding": "games.messages.rounding",
    "games.rounding_warning": "games.checks.rounding_warning",
    "games.rules": "games.data.preprocessing.schemas.rules",
    "games.scripts": "games.data.sets.words",
    "games.spreading": "games.checks.spreading",
    "games.stratified": "games.messages.stratified",
    "games.theory.collapse": "games.theory.model_collapse.collapse",
    "games.theory.curation": "games.theory.costs",
    "games.theory.design": "games.theory.graph_design.design",
    "games.theory.error_model": "games.theory.graph_design.error_model",
    "games.theory.lattice": "games.theory.model_collapse.lattice",
    "games.theory.move_inputs": "games.theory.replays.move_inputs",
    "games.theory.move_log": "games.theory.replays.move_log",
    "games.theory.noise_floor": "games.theory.prediction",
    "games.theory.prediction": "games.theory.covariance games.theory.simulated_floor",
    "games.theory.real_share": "games.theory.model_collapse.collapse",
    "games.theory.regret_noise": "games.theory.prediction",
    "games.theory.replay": "games.theory.replays.replay",
    "games.theory.replays.replay": (
        "games.theory.replays.states games.theory.replays.record_errors games.theory.replays.move_log"
    ),
    "games.theory.tables": "games.theory.joint_tables",
    "games.theory.true_means": "games.theory.graph_design.true_means",
    "games.theory.volume": "games.theory.model_collapse.volume",
    "games.theory.weight_search": "games.theory.graph_design.weight_search",
    "games.verifier": "games.adversaries",
}

ADAPTERS: dict[str, dict[str, list[Adapter]]] = {
    "games.data.readers.arrays.npz": {"load_npz": [takes_old(path="file")]},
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
