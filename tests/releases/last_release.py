"""The release whose manual programs may rely on, and the exceptions. A new release starts without exceptions."""

from fnmatch import fnmatchcase

from .recorded import RECORDED

LAST = RECORDED / "0.10.0"
COMMIT = "06947ab5"

BREAKS = {
    "Files are read by one set of rules.": [
        "data.reading_rules",
        "data.holdout_gaps",
        "topology.reading_rules",
        "games.data.load_npz(rules=)",
    ],
    "The key only restored the variables of stored runs.": ["model.all_variables"],
    "There is one way to draw privacy noise.": [
        "privacy.noise_version",
        "games.Privacy(noise_version=)",
        "games.Privacy.noise_version",
    ],
    "The lease had no effect. The arguments after it move up by one place.": [
        "cluster.lease",
        "runners.Deployment(lease=)",
        "runners.Deployment.lease",
        *(
            f"runners.Deployment({name}) has moved"
            for name in ("oversubscribe", "source", "settled", "persistence", "start_timeout")
        ),
    ],
    "Functions on messages get rows in the names and units of the user's data.": ["games.Batch.unscaled"],
    "Rows that would be misread are refused.": ["predict and data.test with a missing column or on another scale"],
    "Changed code gives other rows than were scored.": ["generate and predict after an edit"],
    "An output could replace any file of the user's.": ["outputs at the path of another file"],
    "A result would be labelled with a setting that it lacks.": ["settings without effect"],
    "Scores on rows that repeat training rows are too high.": ["data.group: null", "test rows that are not new"],
    "Models would generate identifiers.": ["arrays that identify individuals"],
    "The benchmark has one suite.": ["bench --suite"],
    "A warning did not prevent the wrong result.": [
        "DatasetWarning",
        "a graph that lacks a site",
        "named nodes that match no site",
        "a relative path that means two files",
        "a personal network with a last sigmoid or tanh",
        "pipelines with ambiguous positions",
        "unscaled values in an exchange of parameters",
        "a study with a point that cannot be prepared",
        "tuning on a player's own test rows",
        "naive Bayes for the game in a study of exchanges",
    ],
    "Nothing private stays in the cache.": ["data objects in the cache", "cached features of a user's data"],
    "The meaning of a dictionary depended on the lengths of its values.": ["dictionaries of variables without a role"],
    "Nothing is discarded unasked.": ["texts beside other features", "long texts in a table", "columns of lists"],
    "A guess could misread a file.": [
        "columns of edge lists without usual names",
        "columns of edge lists as edge attributes",
        "traces that are no text files",
        "test parts with one class",
        "images beside their masks",
    ],
    "A player metric has one name in all frames.": [
        "the study column mean_NAME",
        "player metrics with the name of a column of a frame",
    ],
    "One optimiser designs graphs by their way to the pooled data.": [
        "games.optimise_graph",
        "games.theory.Design",
        "topology --heterogeneity",
        "topology --row-variance",
    ],
    "A number could mean a site in one frame and a node in another.": [
        "numbers of nodes in frames, audits and runs on data"
    ],
    "A placeholder would be learned as a value.": ["codes such as -999", "a declared label with empty cells"],
}
"""The reason for each deliberate break, and what it breaks."""

STOPPED = {
    "detector_resampling.py": "gossip.receive",
    "functions_on_messages.py": "unscaled",
    "own-finished-send": "unscaled",
}
"""The examples, programs and stored functions that a deliberate break stops, with a part of the error that they get."""

SHIFTED_BY_PROTECTION = ("images",)
"""The files of `defaults/` whose distance to the equilibrium is that of the last release only with `faithful`."""

OLD_NAMES = {
    "*": "sample_rows",
    "*PlayerSpec": "anchor",
    "agents.*": "keep_spending privacy_spent spending",
    "agents.Player": (
        "defence estimate_regret held_out mean_parameters measure number_from party pause rewire score shares take_back"
    ),
    "agents.models.neural.*": "lift_privacy privacy",
    "games.Gossip": "keep",
    "games.theory.Schedule": "instant picks",
    "runners.Observation": "close",
    "runners.Outcome": "looks",
    "runners.Run": (
        "conclude describe discard foretell keep_first_words keep_written looks predict reopen save "
        "write_expected_errors writing"
    ),
    "runners.evaluation.Measurement": "surprises",
}
"""The members that the release recorded, but had only as old names, by a pattern of their classes."""


def is_exempt(broken: str) -> bool:
    """Returns whether something that `test_contract.py` misses is a deliberate break, or was never promised."""
    if "(_" in broken or any(broken in names for names in BREAKS.values()):  # A private argument is no promise.
        return True
    owner, _, member = broken.rpartition(".")
    return any(fnmatchcase(owner, pattern) and member in members.split() for pattern, members in OLD_NAMES.items())
