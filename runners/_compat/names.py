"""The names that released versions used in `runners`. `topology._compat.hook` explains the tables."""

from ...agents._compat.parameter_vectors import loads_longer_vectors
from ...agents._compat.rounded_buffers import loads_rounded_buffers
from ...topology._compat.adapters import Adapter, old_members, takes_old
from ...topology._compat.fields import old_dataclass, old_field
from .averaging import loads_averaged_models
from .old_objects import unpickles_old_run, unpickles_without_new_keys
from .run_writing import with_writing_methods
from .simulation_state import loads_earlier_states
from .trace_files import reads_trace_file

MOVED: dict[str, dict[str, str]] = {
    "runners.evaluation.examiner": {"runners.scoring.variety": "_features_over"},  # for pickles
    "runners.evaluation.quality.examiner": {"runners.scoring.variety": "_features_over"},
    "runners.evaluation.table_metrics": {"runners.scoring.table_metrics": "tstr_auc=pooled_tstr_auc"},
    "runners": {
        "games.phases": "Change Stages=Phases present_game",
        "runners": "Looks=Measurements RunDirectory=Run RunView=Run",
        "runners.audits": "Finding Strength audit_batches audit_lines",
        "runners.engines": (
            "Engine KeptBatch=PublishedBatch KeptBatches=PublishedBatches NoBatchesError PlayerArrays PlayerView "
            "Simulation read_kept=read_published"
        ),
        "runners.engines.cluster": (
            "LoopbackError PlayerLostError StallError StartError StartEstimate StoreError TooLargeError loopback"
        ),
        "runners.evaluation": "Look=Measurement Record Signature diagnose",
        "runners.experiments": (
            "Ask=SpecReader answer_here build_lean_game forget_specs lean_game spec_here spec_sources summaries "
            "summary_here"
        ),
        "runners._compat.released": (
            "MachineWarning available_cpus available_memory estimate_start file_name random_table_game read_sheets "
            "require_room specs_here whole_cpus"
        ),
        "runners.reports": "WatchError draw_sheets render_report watch_app",
        "runners.runs": (
            "MissingExtraError MlflowObserver Observer Observers PlayerMetrics RecordWriter RunDirectoryError Sheet "
            "TensorBoardObserver WandbObserver open_observers"
        ),
        "runners.storage": "CheckpointError CheckpointStore Journal RecordsError StorageError read_journal",
        "runners.studies": ("FigureSection StudyError draw_curves draw_dots draw_lines draw_scatter render_study"),
    },
    "runners.experiments": {
        "runners.experiments": "Ask=SpecReader",
    },
}

GONE: dict[str, str] = {
    "runners.Recovered": "`runners.read_run(path).notes` lists the parts of a damaged run that could not be read"
}

_OUTPUT = " ".join(
    f"runners.cli.output.{name}" for name in ("cells", "data", "players", "prediction", "study", "summary")
)

MODULES: dict[str, str] = {
    "runners.audits.attacks": "runners.audits.audit runners.audits.membership.row_attacks",
    "runners.audits.audit": "runners.audits.membership.row_attacks runners.audits.shadows runners.audits.victims",
    "runners.audits.findings": "runners.audits.auc",
    "runners.audits.shadows": "runners.audits.audit",
    "runners.audits.tables": "runners.audits.table_attacks",
    "runners.cli.main": "runners.cli.options",
    "runners.cli.output.cells": "runners.answers.amounts",
    "runners.cli.printing": _OUTPUT,
    "runners.cli.tables": _OUTPUT,
    "runners.command": "runners.cli.main",
    "runners.diagnosis": "runners.evaluation",
    "runners.engines.assignment": "runners.network.assignment",
    "runners.engines.averaging": "games.exchange.settings",
    "runners.engines.cluster.actors": "runners.engines.cluster.driver.actors runners.engines.cluster.driver.failures",
    "runners.engines.cluster.deployment": (
        "runners.engines.cluster.capacity runners.engines.cluster.errors runners.engines.cluster.driver.layout "
        "runners.engines.cluster.nodes"
    ),
    "runners.engines.cluster.errors": "runners.engines.cluster.deployment",
    "runners.engines.cluster.failures": "runners.engines.cluster.driver.failures runners.engines.cluster.driver.actors",
    "runners.engines.cluster.launcher": "runners.engines.cluster.ray_internals",
    "runners.engines.cluster.layout": "runners.engines.cluster.driver.layout runners.engines.cluster.deployment",
    "runners.engines.cluster.play": "runners.engines.cluster.driver.supervisor runners.engines.cluster.driver.counts",
    "runners.engines.cluster.released": "runners._compat.cluster",
    "runners.engines.cluster.session": "runners.engines.cluster.ray_internals",
    "runners.engines.cluster.supervisor": (
        "runners.engines.cluster.driver.supervisor runners.engines.cluster.driver.counts runners.engines.cluster.play"
    ),
    "runners.engines.cluster.telemetry": "runners.engines.cluster.ray_internals",
    "runners.engines.contact_times": "runners.network.contact_times",
    "runners.engines.durations": "runners.network.durations",
    "runners.engines.event_queue": "runners.engines.local.event_queue",
    "runners.engines.fleet": "runners.engines.fleet.simulation",
    "runners.engines.fleet.simulation": "runners.engines.fleet.clocks",
    "runners.engines.fleet_clocks": "runners.engines.fleet.simulation",
    "runners.engines.fleet_engine": "runners.engines.fleet.engine",
    "runners.engines.latency_lists": "runners.network.latency_lists",
    "runners.engines.latency_tables": "runners.network.latency_tables",
    "runners.engines.local": "runners.engines.local.engine",
    "runners.engines.loop": "runners.engines.local.loop",
    "runners.engines.maps": "runners.network.maps",
    "runners.engines.network": "runners.network.settings runners.network.durations runners.engines.local.world",
    "runners.engines.observation": "runners.engines.measurements",
    "runners.engines.pilot": "runners.engines.local.pilot",
    "runners.engines.public_networks": "runners.network.public_networks",
    "runners.engines.routes": "runners.network.routes",
    "runners.engines.shared_links": "runners.engines.local.shared_links",
    "runners.engines.sites": "runners.network.sites",
    "runners.engines.time_column": "runners.network.time_column",
    "runners.engines.timetables": "runners.network.timetables",
    "runners.engines.transfers": "runners.engines.local.transfers",
    "runners.engines.transport": "runners.engines.local.transport",
    "runners.engines.units": "topology._support.units",
    "runners.engines.waiting": "runners.engines.local.waiting",
    "runners.engines.world": "runners.engines.local.world runners.network.settings",
    "runners.evaluation.amounts": "runners.answers.amounts",
    "runners.evaluation.answer": "runners.answers",
    "runners.evaluation.answer.building": "runners.answers.building",
    "runners.evaluation.answer.comparisons": "runners.answers.scores.comparisons",
    "runners.evaluation.answer.content": "runners.answers.content",
    "runners.evaluation.answer.facts": "runners.answers.facts",
    "runners.evaluation.answer.in_python": "runners.answers.in_python",
    "runners.evaluation.answer.score_table": "runners.answers.scores.score_table",
    "runners.evaluation.class_presence": "runners.scoring.class_presence",
    "runners.evaluation.colours": "runners.answers.colours",
    "runners.evaluation.columns": "runners.answers.columns",
    "runners.evaluation.comparison": "runners.convergence.diagnosis.comparison",
    "runners.evaluation.confirmation": "runners.convergence.diagnosis.confirmation",
    "runners.evaluation.consensus_distance": "runners.convergence.consensus_distance",
    "runners.evaluation.consensus_summary": "runners.convergence.consensus_summary",
    "runners.evaluation.copying": "runners.scoring.copying",
    "runners.evaluation.costs": "runners.convergence.reference.costs",
    "runners.evaluation.diagnosis": "runners.convergence.diagnosis.outcomes runners.convergence.diagnosis.signatures",
    "runners.evaluation.diagnosis.comparison": "runners.convergence.diagnosis.comparison",
    "runners.evaluation.diagnosis.confirmation": "runners.convergence.diagnosis.confirmation",
    "runners.evaluation.diagnosis.evidence": "runners.convergence.diagnosis.evidence",
    "runners.evaluation.diagnosis.nash_condition": "runners.convergence.diagnosis.nash_condition",
    "runners.evaluation.diagnosis.outcomes": "runners.convergence.diagnosis.outcomes",
    "runners.evaluation.diagnosis.settling": "runners.convergence.diagnosis.settling",
    "runners.evaluation.diagnosis.signatures": "runners.convergence.diagnosis.signatures",
    "runners.evaluation.diagnosis.small_players": "runners.convergence.diagnosis.small_players",
    "runners.evaluation.diagnosis.stratified_collapse": "runners.convergence.diagnosis.stratified_collapse",
    "runners.evaluation.diagnosis.uneven_moves": "runners.convergence.diagnosis.uneven_moves",
    "runners.evaluation.diagnosis.unused_edges": "runners.convergence.diagnosis.unused_edges",
    "runners.evaluation.diagnosis.verdict": "runners.convergence.diagnosis.verdict",
    "runners.evaluation.ending": "runners.answers.ending",
    "runners.evaluation.evidence": "runners.convergence.diagnosis.evidence",
    "runners.evaluation.examiner": "runners.scoring.examiner runners.scoring.resemblance runners.scoring.variety",
    "runners.evaluation.failures": "runners.convergence.diagnosis.signatures",
    "runners.evaluation.final_weights": "runners.convergence.reference.final_weights",
    "runners.evaluation.forecast": "runners.convergence.reference.prediction runners.convergence.forecast",
    "runners.evaluation.forecast.expected_run": "runners.convergence.forecast.expected_run",
    "runners.evaluation.forecast.simulating": "runners.convergence.forecast.simulating",
    "runners.evaluation.gain_summary": "runners.scoring.gain_summary runners.answers.scores.gain_sentences",
    "runners.evaluation.graph_summary": "runners.convergence.graph_summary",
    "runners.evaluation.label_flow": "runners.answers.label_flow",
    "runners.evaluation.long_run": "runners.convergence.reference.long_run",
    "runners.evaluation.mmd": "runners.convergence.mmd",
    "runners.evaluation.mmd.convergence": "runners.convergence.mmd.convergence",
    "runners.evaluation.mmd.curve": "runners.convergence.mmd.curve",
    "runners.evaluation.mmd.meter": "runners.convergence.mmd.meter",
    "runners.evaluation.mmd.summary": "runners.convergence.mmd.summary",
    "runners.evaluation.model_names": "runners.answers.model_names",
    "runners.evaluation.monitor": (
        "runners.convergence.monitor runners.convergence.trace runners.convergence.reference.base "
        "runners.convergence.reference.choice"
    ),
    "runners.evaluation.outcome": (
        "runners.answers.columns runners.evaluation.conclusion runners.convergence.diagnosis.verdict "
        "runners.evaluation.player_outcome runners.evaluation.worded_diagnosis runners.evaluation.diagnosing"
    ),
    "runners.evaluation.pictures": "runners.answers.pictures",
    "runners.evaluation.pooled_gains": "agents.metrics.scoring.pooled_rows",
    "runners.evaluation.prediction": (
        "runners.convergence.reference.prediction runners.convergence.graph_summary runners._compat.released"
    ),
    "runners.evaluation.quality": "runners.scoring",
    "runners.evaluation.quality.accuracy_summary": "runners.answers.scores.accuracy_summary",
    "runners.evaluation.quality.class_presence": "runners.scoring.class_presence",
    "runners.evaluation.quality.constant_answer": "runners.scoring.constant_answer",
    "runners.evaluation.quality.copying": "runners.scoring.copying",
    "runners.evaluation.quality.examiner": (
        "runners.scoring.examiner runners.scoring.resemblance runners.scoring.variety runners.scoring.table_rows"
    ),
    "runners.evaluation.quality.gain_summary": "runners.scoring.gain_summary runners.answers.scores.gain_sentences",
    "runners.evaluation.quality.grouped_gains": "runners.scoring.grouped_gains",
    "runners.evaluation.quality.honest_scores": "runners.scoring.honest_scores",
    "runners.evaluation.quality.missing_scores": "runners.answers.scores.missing_scores",
    "runners.evaluation.quality.personal_summary": "runners.answers.scores.personal_summary",
    "runners.evaluation.quality.player_scores": "runners.scoring.player_scores",
    "runners.evaluation.quality.pooled_training": "runners.scoring.pooled_training",
    "runners.evaluation.quality.resemblance": "runners.scoring.resemblance",
    "runners.evaluation.quality.table_metrics": "runners.scoring.table_metrics",
    "runners.evaluation.quality.table_quality": "runners.scoring.table_quality",
    "runners.evaluation.quality.table_rows": "runners.scoring.table_rows",
    "runners.evaluation.quality.variety": "runners.scoring.variety",
    "runners.evaluation.reference": "runners.convergence.reference",
    "runners.evaluation.reference.averaging": "runners.convergence.reference.averaging",
    "runners.evaluation.reference.base": "runners.convergence.reference.base",
    "runners.evaluation.reference.choice": "runners.convergence.reference.choice",
    "runners.evaluation.reference.costs": "runners.convergence.reference.costs",
    "runners.evaluation.reference.final_weights": "runners.convergence.reference.final_weights",
    "runners.evaluation.reference.long_run": "runners.convergence.reference.long_run",
    "runners.evaluation.reference.prediction": "runners.convergence.reference.prediction",
    "runners.evaluation.reference.replayed": "runners.convergence.reference.replayed",
    "runners.evaluation.reference.stubs": "runners.convergence.reference.stubs",
    "runners.evaluation.resemblance": "runners.scoring.resemblance",
    "runners.evaluation.results": "runners.scoring.run_results",
    "runners.evaluation.senders": "runners.convergence.diagnosis.comparison",
    "runners.evaluation.shares": "runners.convergence.weight_trace",
    "runners.evaluation.signatures": "runners.convergence.diagnosis.signatures",
    "runners.evaluation.stratified_collapse": "runners.convergence.diagnosis.stratified_collapse",
    "runners.evaluation.stubs": "runners.convergence.reference.stubs",
    "runners.evaluation.table_metrics": "runners.scoring.table_metrics runners.scoring.table_quality",
    "runners.evaluation.table_quality": "runners.scoring.table_quality",
    "runners.evaluation.table_rows": "runners.scoring.table_rows",
    "runners.evaluation.trace": "runners.convergence.trace",
    "runners.evaluation.unused_edges": "runners.convergence.diagnosis.unused_edges",
    "runners.evaluation.variety": "runners.scoring.variety",
    "runners.evaluation.verdict": "runners.convergence.diagnosis.verdict",
    "runners.convergence.diagnosis.comparison": "runners.evaluation.worded_diagnosis",
    "runners.convergence.diagnosis.outcomes": "runners.evaluation.worded_diagnosis runners.evaluation.diagnosing",
    "runners.convergence.diagnosis.signatures": "runners.evaluation.worded_diagnosis",
    "runners.convergence.reference.costs": "runners.answers.facts",
    "runners.convergence.reference.long_run": "runners.answers.facts",
    "runners.evaluation.wording": "runners.answers.wording",
    "runners.experiments.adversaries": (
        "runners.experiments.sections.verifier.building runners.experiments.sections.conduct "
        "runners.experiments.sections.defence"
    ),
    "runners.experiments.budgets": "runners.experiments.sections.privacy.budgets",
    "runners.experiments.built_in": "runners.experiments.files.built_in runners.experiments.files",
    "runners.experiments.canaries": "runners.experiments.sections.audit.canaries",
    "runners.experiments.changes": "runners.experiments.sections.changes.building",
    "runners.experiments.coverage": "runners.experiments.sections.network.coverage",
    "runners.experiments.data": (
        "runners.experiments.sections.data.loading runners.experiments.sections.data.private_rows "
        "runners.experiments.data_view"
    ),
    "runners.experiments.devices": "runners.experiments.sections.model.devices",
    "runners.experiments.events": "runners.experiments.sections.network.events",
    "runners.experiments.experiment": (
        "runners.experiments.files.loading runners.experiments.files.overrides runners.experiments.sections.section "
        "runners.experiments.sections.topology.keys runners.experiments.sections.data.keys "
        "runners.experiments.sections.model.keys runners.experiments.sections.network.keys "
        "runners.experiments.sections.changes.keys runners.experiments.sections.conduct "
        "runners.experiments.sections.defence runners.experiments.sections.verifier.keys "
        "runners.experiments.sections.privacy.keys runners.experiments.sections.play "
        "runners.experiments.sections.audit.keys runners.experiments.sections.cluster "
        "runners.experiments.sections.observe"
    ),
    "runners.experiments.file_roles": "runners.experiments.sections.topology.file_roles",
    "runners.experiments.files": (
        "runners.experiments.files.built_in runners._compat.old_keys runners.experiments.files.plain_yaml"
    ),
    "runners.experiments.files.loading": "runners._compat.stored_settings runners.experiments.files.python_values",
    "runners.experiments.game": (
        "runners.experiments.sections.verifier.building runners.experiments.sections.privacy.budgets "
        "runners.experiments.building runners.experiments.sections.audit.canaries runners.experiments.players "
        "runners.experiments.remote_rows runners.experiments.sections.conduct runners.experiments.sections.defence"
    ),
    "runners.experiments.graph": (
        "runners.experiments.sections.topology.graph runners.experiments.sections.player_names"
    ),
    "runners.experiments.graph_files": "runners.experiments.sections.changes.graph_files",
    "runners.experiments.graph_inputs": "runners.experiments.sections.topology.graph_inputs",
    "runners.experiments.ignored": "runners.experiments.conditions runners.experiments.capabilities",
    "runners.experiments.input_record": "runners.experiments.files.input_record",
    "runners.experiments.inputs": "runners.experiments.files.inputs",
    "runners.experiments.loading": "runners.experiments.files.loading",
    "runners.experiments.models": "runners.experiments.sections.model.black_boxes",
    "runners.experiments.needs": (
        "runners.experiments.conditions runners.experiments.sections.data.keys runners.experiments.sections.section"
    ),
    "runners.experiments.network": "runners.experiments.sections.network.building",
    "runners.experiments.old_keys": "runners._compat.old_keys runners.experiments.files",
    "runners.experiments.overlays": "runners.experiments.sections.topology.overlays",
    "runners.experiments.overrides": "runners.experiments.files.overrides",
    "runners.experiments.plain_yaml": "runners.experiments.files.plain_yaml runners.experiments.files",
    "runners.experiments.players": "runners.experiments.game",
    "runners.experiments.prepare": "runners.experiments.measurements",
    "runners.experiments.privacy_scope": "runners.experiments.sections.privacy.scope",
    "runners.experiments.private_rows": "runners.experiments.sections.data.private_rows",
    "runners.experiments.quantities": "runners.experiments.files.quantities",
    "runners.experiments.recurring": "runners.experiments.sections.changes.recurring",
    "runners.experiments.sections": "runners.experiments.experiment",
    "runners.experiments.sections.data.agreement": "games.data.preprocessing.agreement.sources",
    "runners.experiments.sections.data.blind": "runners.experiments.sections.data.entries",
    "runners.experiments.sections.data.class_numbers": "games.data.preprocessing.agreement.class_numbers",
    "runners.experiments.sections.data.common_tests": "games.data.partition.common_tests",
    "runners.experiments.sections.data.evaluation_rows": "runners.experiments.sections.data.loading",
    "runners.experiments.sections.data.imputation": "games.data.preprocessing.imputation",
    "runners.experiments.sections.data.integers": "games.data.preprocessing.integers",
    "runners.experiments.sections.data.label_values": "games.data.preprocessing.agreement.label_values",
    "runners.experiments.sections.data.loading": (
        "runners.experiments.sections.data.entries games.data.preprocessing.noise games.data.readers.options"
    ),
    "runners.experiments.sections.data.parts": "games.data.partition.parts runners.experiments.sections.data.loading",
    "runners.experiments.sections.data.pixel_scales": "games.data.preprocessing.agreement.pixel_scales",
    "runners.experiments.sections.data.private_rows": (
        "games.data.partition.private_rows runners.experiments.sections.data.family_rows"
    ),
    "runners.experiments.sections.data.sources": "runners.experiments.sections.data.entries",
    "runners.experiments.sections.data.streams": "games.data.streams",
    "runners.experiments.sections.model.black_boxes": (
        "runners.experiments.sections.model.kinds runners._compat.model_kinds"
    ),
    "runners.experiments.timeline": "runners.experiments.sections.network.timeline",
    "runners.experiments.understood": "runners.experiments.data_view",
    "runners.figure_graph": "runners",
    "runners.figure_shares": "runners",
    "runners.figure_sheets": "runners.reports",
    "runners.pictures": "runners",
    "runners.playing": "runners.engines.functions",
    "runners.released": "runners._compat.released",
    "runners.reports.answer.comparisons": "runners.answers.scores.comparisons",
    "runners.reports.answer.content": "runners.answers.content",
    "runners.reports.answer.facts": "runners.answers.facts",
    "runners.reports.figures": (
        "runners.reports.animation runners.reports.layout runners.reports.plots.curves runners.reports.plots.graph "
        "runners.reports.plots.matrices runners.reports.plots.mixtures runners.reports.plots.samples"
    ),
    "runners.reports.gain_figure": "runners.reports.plots.gains",
    "runners.reports.live": "runners.reports.run_page",
    "runners.reports.modality_figure": "runners.reports.plots.modalities",
    "runners.reports.run_page": "runners.reports.live runners.exports.report",
    "runners.reports.weights_figure": "runners.reports.plots.weights",
    "runners.runs.checkpointing": (
        "runners.engines.checkpointing runners.engines.cluster.checkpointing runners._compat.upgrade"
    ),
    "runners.runs.classify": "runners.runs.trained.classify",
    "runners.runs.conditions": "runners.runs.trained.conditions",
    "runners.runs.generate": "runners.runs.trained.generate",
    "runners.runs.meanwhile": "runners.runs.progress",
    "runners.runs.new_rows": "games.data.new_rows",
    "runners.runs.personal": "runners.runs.trained.personal",
    "runners.runs.record_tables.records": (
        "runners.runs.record_tables.record_schemas runners.runs.record_tables.record_writer runners.runs.results"
    ),
    "runners.runs.records": "runners.runs.record_tables.records",
    "runners.runs.results": "runners.answers.ending",
    "runners.runs.run": "runners.runs.directory runners.runs.provenance runners.runs.writer",
    "runners.runs.stored_models": "runners.runs.trained.stored_models",
    "runners.runs.story": "runners.runs.samples",
    "runners.runs.synthetic": "runners.runs.trained.synthetic",
    "runners.runs.synthetic_arrays": "runners.runs.trained.synthetic_arrays",
    "runners.runs.trained.new_rows": "games.data.new_rows",
    "runners.runs.upgrade": "runners._compat.upgrade",
    "runners.runs.within_rules": "runners.runs.trained.within_rules",
    "runners.storage.formats": "runners.storage.directory",
    "runners.storage.lock": "runners.storage.directory",
    "runners.storage.mirror": "runners.storage.directory",
    "runners.storage.paths": (
        "runners.network.timetables runners.plain_values runners.storage.atomic runners.storage.credentials "
        "runners.storage.file_names"
    ),
    "runners.storage.tables": "runners.storage.growing_table",
    "runners.studies.budgets": "runners.studies.ranking.budgets",
    "runners.studies.checks.models": "runners.experiments.sections.model.entries",
    "runners.studies.claims": "runners.studies.definition.study_file",
    "runners.studies.clock_columns": "runners.studies.columns.clock_columns",
    "runners.studies.column_checks": "runners.studies.columns.column_checks",
    "runners.studies.columns.code_digest": "runners._compat.code_digest",
    "runners.studies.compare": "runners.studies.run",
    "runners.studies.curves": "runners.studies.columns.curves",
    "runners.studies.differences": "runners.studies.ranking.differences",
    "runners.studies.directory": "runners._compat.studies.mislabelled_trials",
    "runners.studies.figures": "runners.studies.plots.captions",
    "runners.studies.generated_rows": "runners.studies.columns.measures.generated_rows",
    "runners.studies.idle_gpus": "runners.studies.playing.idle_gpus",
    "runners.studies.inputs": "runners.studies.definition.inputs",
    "runners.studies.intervals": "runners.studies.plots.intervals",
    "runners.studies.key_labels": "runners.studies.columns.key_labels",
    "runners.studies.mean_curves": "runners.studies.plots.mean_curves",
    "runners.studies.measures": (
        "runners.studies.columns.measures.catalogue runners.studies.columns.measures.declaration "
        "runners.studies.columns.measures.section runners.studies.columns.measures.played "
        "runners.studies.columns.measures.scores runners.studies.columns.measures.leak runners.studies.columns.curves "
        "runners.studies.columns.titles runners.studies.columns.run_columns runners.studies.columns.column_checks"
    ),
    "runners.studies.metric_references": "runners.studies.columns.metric_references",
    "runners.studies.metrics": "runners.studies.columns.metrics",
    "runners.studies.objective": "runners.studies.ranking.objective",
    "runners.studies.overwrites": "runners.studies.definition.overwrites",
    "runners.studies.page": "runners.exports.paper",
    "runners.studies.papers": "runners.exports.paper",
    "runners.studies.plans": "runners.studies.planning.plans",
    "runners.studies.python_values": "runners.studies.definition.python_values",
    "runners.studies.results": (
        "runners.studies.directory runners.studies.columns.cells runners.studies.columns.trial_results"
    ),
    "runners.studies.run": (
        "runners.studies.compare runners.studies.planning.trials runners.studies.playing.single_trial"
    ),
    "runners.studies.run_columns": "runners.studies.columns.run_columns",
    "runners.studies.scheduling": "runners.studies.playing.scheduling",
    "runners.studies.single_trial": "runners.studies.playing.single_trial",
    "runners.studies.study": "runners.studies.definition.study_file",
    "runners.studies.titles": "runners.studies.columns.titles runners.studies.columns.declarations",
    "runners.studies.training_time": "runners.studies.columns.training_time",
    "runners.studies.trials": "runners.studies.planning.trials",
    "runners.studies.tuned": "runners.studies.tuning.record",
    "runners.studies.tuning": "runners.studies.tuning.choice",
    "runners.studies.unit_axis": "runners.studies.plots.unit_axis",
    "runners.studies.versus": "runners.studies.ranking.versus",
}

_NOW_IN_DEPLOYMENT = (
    "runners._compat.cluster.deployed",
    *("rate", "workers", "patience", "source", "resume", "kept", "on_start", "on_observation", "on_checkpoint"),
)

ADAPTERS: dict[str, dict[str, list[Adapter]]] = {
    "runners.engines.cluster.nodes": {"StartEstimate": [old_members(called=True, sentence="__str__")]},
    "runners.engines.cluster.play": {"cluster": [takes_old(*_NOW_IN_DEPLOYMENT, looks="measurements")]},
    "runners.engines.fleet.simulation": {"fleet": [takes_old(looks="measurements")]},
    "runners.engines.local.simulation": {
        "Simulation._restore": [loads_earlier_states],
        "Simulation.load": [
            loads_averaged_models,
            loads_longer_vectors(lambda run: run.players.values()),
            loads_rounded_buffers(lambda run: run.players.values()),
        ],
        "Simulation.observe": [takes_old(looks="measurements")],
    },
    "runners.engines.local.loop": {
        "rounds": [takes_old(looks="measurements")],
        "virtual": [takes_old(looks="measurements")],
    },
    "runners.engines.observation": {
        "Observation": [
            old_field("close", "has_measurement", "runners._compat.released.renamed_field"),
            old_field("held_out", "figures", "runners._compat.released.observed_figures"),
            old_members(close="has_measurement"),
        ]
    },
    "runners.experiments.prepare": {"Prepared": [old_members(plan="experiment")]},
    "runners.engines.registry": {"cluster": [takes_old(*_NOW_IN_DEPLOYMENT)]},
    "runners.scoring.examiner": {
        "Examiner": [
            old_members(
                look="examine",
                classes="class_shares.classes",
                own_classes="class_shares.own_classes",
                predicted="class_shares.predicted",
                predicted_of="class_shares.predicted_of",
                private="class_shares.private",
                shares="class_shares.of",
            )
        ],
    },
    "runners.convergence.measurement": {
        "Measurement": [
            old_field("surprises", "distance_to_expected", "runners._compat.released.renamed_field"),
            old_field("held_out", "figures", "runners._compat.released.measured_figures"),
            old_members(surprises="distance_to_expected"),
        ],
    },
    "runners.convergence.monitor": {
        "Monitor": [
            takes_old(
                "runners._compat.monitor.from_game",
                *("game", "schedule", "graphs", "unit", "phases", "known", "long_run"),
                stages="phases",
            ),
            old_members(
                changing="reference.changing",
                changing_weights="reference.changing_weights",
                graphs="reference.graphs",
                phases="reference.phases",
                prediction="reference.prediction",
                compared_measurements="runners.convergence.reference.replayed.compared_measurements",
                looks="runners.convergence.reference.replayed.compared_measurements",
                rate="runners._compat.monitor.rate",
                replayed="runners.convergence.reference.replayed.replayed",
                senders="runners.convergence.diagnosis.verdict.sender_scores",
            ),
            old_members(
                called=True,
                closed_form="runners._compat.monitor.closed_form",
                evidence="runners._compat.monitor.evidence",
                periods="runners._compat.monitor.periods",
            ),
        ]
    },
    "runners.evaluation.outcome": {
        "Outcome": [takes_old(looks="measurements"), old_members(looks="measurements")],
    },
    "runners.evaluation.player_outcome": {
        "PlayerOutcome": [old_field("held_out", "figures", "runners._compat.released.player_figures")],
    },
    "runners.experiments.remote_rows": {"build_lean_game": [takes_old(ask="read")]},
    "runners.experiments.sections.section": {"Section": [unpickles_without_new_keys]},
    "runners.network.durations": {"Duration.__post_init__": [reads_trace_file]},
    "runners.playing": {
        "Playthrough": [takes_old(looked="earlier_measurements")],
        "play": [
            takes_old("runners._compat.released.play", "on_look", "on_change", "on_samples", looks="measurements")
        ],
    },
    "runners.reports.plots.graph": {"draw_graph": [takes_old(view="run")]},
    "runners.reports.plots.matrices": {"draw_influence": [takes_old(view="run")]},
    "runners.runs.record_tables.record_writer": {"RecordWriter": [old_members(write_look="write_measurement")]},
    "runners.runs.run": {
        "Run": [
            unpickles_old_run,
            old_dataclass(
                "runners._compat.released.copy_of_run",
                *("path", "experiment", "about", "graph", "run", "detailed", "player_rows", "names", "measurements"),
                *("prediction", "players", "summary", "expected", "diagnosis", "events", "notes"),
            ),
            old_members(looks="measurements"),
            with_writing_methods,
        ]
    },
    "runners.runs.trackers": {
        "MlflowObserver": [
            old_members(
                run_id="_run",
                on_look="runners._compat.released.on_look",
                on_record="runners._compat.released.on_record",
            )
        ],
        "Observers": [
            old_members(on_look="runners._compat.released.on_look", on_record="runners._compat.released.on_record")
        ],
        "TensorBoardObserver": [
            old_members(on_look="runners._compat.released.on_look", on_record="runners._compat.released.on_record")
        ],
        "WandbObserver": [
            old_members(on_look="runners._compat.released.on_look", on_record="runners._compat.released.on_record"),
            old_members(called=True, directory="runners._compat.released.directory_of"),
        ],
    },
}
