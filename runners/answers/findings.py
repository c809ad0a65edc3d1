"""The wording of the findings of a diagnosis.

A template is a format string over the values of a `Finding`. A value that is itself a finding is worded in its place,
and None gives no text. Besides Python's format specifications, a template can use those in `_FORMATS`, and these two:

- `{players:has|have}` gives the first word if the value has one item, and otherwise the second.
- `{causes:join or }` joins the items with the text that follows `join`.

A remedy names the key of a setting, which is valid in Python and in the terminal, and never an option of the command.
"""

from collections.abc import Callable, Mapping
from string import Formatter
from typing import Any, final

from ...topology._support.values.mappings import without
from ...topology.graph import first_names, names_of
from ..convergence.diagnosis.findings import Finding
from ..convergence.diagnosis.outcomes import DiagnosisData
from ..convergence.diagnosis.small_players import MORE_ROWS
from ..convergence.mmd.source_shares import SourceShares
from ..evaluation.worded_diagnosis import Comparison, Diagnosis, Signature
from .wording import shrinkage


def worded(data: DiagnosisData) -> Diagnosis:
    """Returns the diagnosis with a sentence in place of each finding."""
    texts: dict[str, Any] = {
        "reasons": tuple(map(sentence_of, (data.reason, *data.notes))),
        "signatures": tuple(
            Signature(one.name, sentence_of(one.finding), sentence_of(one.finding, REMEDIES), one.players)
            for one in data.signatures
        ),
        "comparisons": tuple(
            Comparison(**without(vars(one), "finding"), sentence=sentence_of(one.finding)) for one in data.comparisons
        ),
        "objections": tuple(map(sentence_of, data.objections)),
        "nash_checks": "; ".join(map(sentence_of, data.nash_checks)) or None,
    }
    return Diagnosis(**without(vars(data), "reason", "notes") | texts)


def sources_note(sources: SourceShares | Finding) -> str | None:
    """Returns the clause that says why a run has no shares, or None if it has some."""
    return sentence_of(Finding("no sources", cause=sources)) if isinstance(sources, Finding) else None


TEMPLATES = {
    # Divergence, stalls, collapse and oscillation
    "not finite": "mean parameters are no longer finite numbers",
    "growth": "the {metric} grows by a factor {factor:.3g} over the last half, from {first:.3g} at first to {last:.3g}",
    "variance of rows": (
        "the variance of the generated rows was {first:.3g} times that of real rows at first, and is {last:.3g} times "
        "it now"
    ),
    "stalled": "{pauses:join; }",
    "no moves": "{players:names} {players:has|have} not moved since time {since:.3g} of {end:.3g}",
    "no messages": "{players:names} {players:has|have} not received a message since time {since:.3g} of {end:.3g}",
    "slow players": "the run is too short for players that are slow or wait for slow ones: play longer (play.moves)",
    "no real data": "no real data reaches {players:names}, so there is no equilibrium",
    "variance fell": (
        "no real data reaches {players:names}, and the variance of their models, tr V(μ), fell from {first:.3g} to "
        "{last:.3g}"
    ),
    "volume fell": (
        "no real data reaches {players:names}, and the geometric mean of the variances along the principal axes of "
        "their models fell from {first:.3g} to {last:.3g}"
    ),
    "categories lost": (
        "no real data reaches {players:names}, and {count} of the {total} categories of their models are no longer "
        "generated"
    ),
    "statistics constant": (
        "no real data reaches {players:names}, and {count} of the {total} statistics of their models no longer vary in"
        " any of them"
    ),
    "frozen": (
        "no real data reaches {players:names}, but the models have not changed since time {since:.4g}: their "
        "probabilities are multiples of 1/n, which n stratified rows reproduce exactly"
    ),
    "oscillation": (
        "the models oscillate with period {period:.3g} and amplitude {amplitude:.3g}. The oscillation does not decay, "
        "and accounts for {share:percent} of their movement"
    ),
    # Whether the players have settled
    "no noise left": "the distance to the equilibrium is 0, because stratified messages reproduce it exactly",
    "falls without noise": "no noise remains at the equilibrium, so the {metric}, {level:.3g}, keeps falling",
    "falls with the step size": "the step size keeps decreasing, so the {metric}, {level:.3g}, keeps falling",
    "still changes": "the {metric} still changes, so play longer (play.moves): {trend}",
    "stationary": "the {metric} no longer changes ({trend}). {level}",
    "trend": "the slope of its square over the last half is {score:+.1f} standard errors, limit ±{limit:.1f}",
    "fell far": "It fell from {first:.3g} to {level:.3g}, and no floor is known for this game",
    "fell little": "It fell only from {first:.3g} to {level:.3g}, and no floor is known for this game",
    "at the floor": "Over that half it is {level:.4g}, which agrees with the predicted {floor:.4g} ({margins})",
    "above the floor": "Over that half it is {level:.4g}, which exceeds the predicted {floor:.4g} ({margins})",
    "allowed level": "up to {allowed:.4g} is allowed: {tolerance:percent} and {limit:.1f} standard errors",
    # Why convergence was not tested
    "baseline": "{description}",
    "one exchange": "the players exchange rows only once, so they are not expected to reach an equilibrium",
    "only samples": "only samples of the models are known, so they are judged by their quality",
    "too few records": (
        "the last half has too few independent records ({count} in all) to test whether the {metric}, {level:.3g} in "
        "that half, still changes: {advice}"
    ),
    "measure more often": "measure more often (play.measurements)",
    "play longer": "play longer (play.moves)",
    # The approach of black-box models to the equilibrium
    "converged up to noise": "the players converged to the {goal}, up to sampling noise",
    "converged up to protection": "the players converged to the {goal}, up to the error of their protected rows",
    "started too close": "the players settled within the noise, but started too close to it to confirm convergence",
    "approaching as predicted": "the players are still approaching the {goal}, as predicted{more}",
    "under way": "{progress}, where fully expressive models would be at {expected:.2g}{more}",
    "moves needed": "; about {moves} more moves are needed per player for a verdict",
    "too short to settle": "{progress}; about {moves} more moves are needed to test whether they have settled",
    "distance still changes": "{progress}, and that distance is still {trend}",
    "network may still learn": "{progress}; that has changed little of late, but a network may still be learning",
    "settled at a distance": "{progress}{cause}{farthest}",
    "disturbed": ", because of attacks or their models",
    "aims elsewhere": "{progress}{more}; a rule, defence, verifier or function may aim elsewhere",
    "falls further": ", which is still falling, so play longer (play.moves)",
    "nothing to mix": "{progress}; the sites differ by little more than sampling noise, so there is little to mix",
    "limited by models": (
        "{mixing}. The model limits the distance ({first:.2g} at first, {distance:.2g} now{falling}): its "
        "first messages already missed their own rows by {error:.2g}"
    ),
    "mixing fails": "{progress}, and {mixing}",
    "still falling": " and falling",
    "inexpressive model": ", because a model cannot represent its training mixture exactly, or hardly learns it",
    "farthest player": "; player {player} is the farthest",
    "progress": (
        "the players closed {share:percent} of their distance to the {goal}, and {verb} at a distance of {distance:.2g}"
    ),
    "little progress": "the players {verb} at a distance of {distance:.2g} from the {goal} ({first:.2g} at first)",
    # Whose data the players generate
    "gossip worked": (
        "gossip worked: the estimated shares of the sites' data came {share:percent} of the way to the "
        "equilibrium{predicted}"
    ),
    "sources mixed": (
        "the estimated shares of the sites' data came only {share:percent} of the way to the equilibrium{predicted}"
    ),
    "predicted share": " ({share:percent} predicted)",
    "no sources": "no shares are estimated, because {cause}",
    "no embedding": "they need the distance of black-box models (MMD), which this run lacks",
    "one source": "each player has only one source",
    "sources alike": "the sites differ by little more than sampling noise in the compared variables",
    "sources unresolved": "the messages are too small to tell some of the sites apart",
    "too many sources": "there are more than {most} players",
    "no mixture": "the generated rows resemble no mixture of the sites' data",
    # Objections to convergence
    "all messages rejected": "every message that reached {players:names} in the last half of the run was rejected",
    "players beyond noise": (
        "the {metric} of {players:names} is far above what the noise of messages explains ({value:.3g}{unit} for "
        "player {worst}, against at most {bound:.3g})"
    ),
    "all beyond noise": "the {metric} is {error:.3g}, but the noise of messages explains at most {bound:.3g}",
    "rounding inflates variances": (
        "the rounding of messages inflates the variances that players learn, which the equilibrium ignores"
    ),
    "no floor predicted": "no floor is predicted, because {cause}",
    "no test without equilibrium": (
        "the players stopped changing, but their equilibrium is not known, so no convergence test applies"
    ),
    "no test without long-run mean": (
        "the long-run mean on these changing graphs is not known, so no convergence test applies"
    ),
    "last phase too short": (
        "the equilibrium last changed with the graph at time {since:.4g} of {end:.4g}, and the last phase is too short"
        " to show that the players have settled"
    ),
    "unused edges": "since time {since:.3g} no move has used a new message from the {edges:edge|edges} {edges:edges}",
    # The players' own checks of the Nash condition
    "Nash check passed": "each player generates its training mixture, as far as its own check can tell",
    "Nash check incomplete": "the check at each player is incomplete for {players:names}, because {causes:join or }",
    "Nash check failed": "player {player} does not generate its training mixture: {detail}{others}",
    "Nash checks failed": "the check of the training mixture fails at {players:names}",
    "Nash check also failed": "; the check also fails at {players:names}",
    "Nash check sampled": (
        "the check of the training mixture was limited to a random sample of {count:,} of the {total:,} players "
        "(play.checked_players)"
    ),
    # What the run is compared with
    "weights changed": (
        "the weights changed during play, so the run is not compared with the equilibrium of the graph's weights"
    ),
    "long-run mean by formula": (
        "the graph keeps changing, so distances and regrets refer to the long-run mean, which is computed by formula"
    ),
    "long-run mean by simulation": (
        "the graph keeps changing, so distances and regrets refer to the long-run mean, which is estimated from a "
        "simulated pilot run"
    ),
    "long-run mean unknown": "the graph keeps changing, and the long-run mean of this game is not known",
    "fork": "the settings changed at time {time:g}, so the prediction and the times of this diagnosis begin there",
    # Comparisons with theory
    "comparison": (
        "{metric}: measured {measured:.4g} ± {error:.2g}, predicted {predicted:.4g}: they {result} (limit {limit:.1f} "
        "standard errors and {close:percent})"
    ),
    "values agree": "agree",
    "values disagree": "disagree by {score:.1f} standard errors",
    "no noise predicted": (
        "{metric}: measured {measured:.4g}, predicted {predicted:.4g}; not compared: no noise is predicted"
    ),
    "rate without standard error": (
        "rate: measured {measured:.4g}, predicted {predicted:.4g} for the mean over many runs; not compared: the "
        "timing of moves or the delivery of messages is random, and no standard error is known for a single run"
    ),
    "floor within delay limits": (
        "floor: measured {measured:.4g}, predicted {predicted:.4g} if messages arrive at once; not compared: it is not"
        " known which messages each move used, and with delays the floor can be anywhere from {limits[0]:.4g} to "
        "{limits[1]:.4g}"
    ),
    "predicted for honest players": "{comparison}; the prediction is for the game in which all players are honest",
    "predicted for expressive models": "{comparison}; the prediction is for fully expressive models",
    # Failure modes
    "unstable": "{movement}",
    "biased rows": (
        "the rows that player {sender} generates do not match its training data. Their statistics are biased by "
        "{bias:.3g} ({score:.0f} standard errors). This shifts player {receiver} by {shift:.3g} from the equilibrium, "
        "{ratio:.1f} times its noise floor"
    ),
    "lag": (
        "{players:names} {players:lags|lag} behind: player {worst} is {ratio:.3g} times as far from the equilibrium as"
        " predicted, and {factor:.3g} times as far as the median player"
    ),
    "lag from few moves": "{lag}; it made {moves:.0f} moves, the median is {median:.0f}",
    "lag far from real data": (
        "{lag}; it is far from real data: its rows have passed through {hops:.3g} players on average, against a median"
        " of {median_hops:.3g} (its self-weight is {weight:.3g}, the median {median_weight:.3g})"
    ),
    "lag from stale messages": "{lag}; the messages it learns from are {age:.3g} moves old, the median is {median:.3g}",
    "bottleneck": (
        "{loss}, and {delay}, which leaves about {speed:.1g} of the speed. Without loss and delay the distance would "
        "shrink by at least {ideal_rate:shrinkage} per unit of time{measured}"
    ),
    "loss": "{share:percent} of messages are lost",
    "no loss": "no message is lost",
    "more loss of late": "{loss}, but about {share:percent} of those due in the last half did not arrive in it",
    "delay": "delivered messages arrive {moves:.3g} moves late",
    "no delay": "no delay is measurable",
    "measured shrinkage": ", but it shrinks by {rate:shrinkage}",
    "false data": (
        "{suspects:join and } {groups:seems|seem} to send false data (score {score:.3g}; honest players score about 1 "
        "or less, and a false alarm occurs in up to {false_alarms:.0f} of 100 runs)"
    ),
    "certain senders": "{players:names}",
    "one of the senders": "one of {players:names}",
    "too few rows": "{players:names} could not train alone, and sent nothing before learning from others{waiting}",
    "never enough rows": "; {players:names} never received enough rows",
    "private images kept": (
        "{players:names} trained the personal model on the private images, because a classifier that had learned only "
        "from generated images misclassified too many of them"
    ),
    "copied rows": "{evidence}",
    "private rows in messages": "gossip.{key} has put {rows:,} of the private rows into messages, from {owners:names}",
}
"""The sentence for each kind of finding. It has neither an initial capital nor a full stop."""

REMEDIES = {
    "unstable": "use a smaller step size (model.step.size below 1), or a larger alpha.self_weight",
    "biased rows": (
        "inspect the rows that player {sender} generates. If its model has lost classes or is undertrained, give it "
        "more training steps per move, or less weight"
    ),
    "lag from few moves": (
        "give player {player} a faster machine or less work per move, or play longer so that it can catch up"
    ),
    "lag far from real data": "raise the self-weight of player {player} or of its senders, or give it more senders",
    "lag from stale messages": "check the links into player {player}",
    "bottleneck": "use better links, or send more rows less often; more moves between messages do not help",
    "false data": (
        "compare the messages with samples of the sender's model, give the sender less weight, or give the other "
        "players a defence"
    ),
    "too few rows": MORE_ROWS,
    "private images kept": "train the generators or the personal models longer, or choose other ones",
    "copied rows": "{advice}",
    "private rows in messages": "treat the messages and all models that learned from them as private data",
}
"""The remedy for each kind of finding that describes a failure mode."""


def sentence_of(finding: Finding, templates: Mapping[str, str] = TEMPLATES) -> str:
    """Words a finding.

    >>> sentence_of(Finding("no moves", players=[1, 2], since=3.0, end=20.0))
    'players 1, 2 have not moved since time 3 of 20'
    """
    return _Wording().format(templates[finding.kind], **finding.values)


_FORMATS: Mapping[str, Callable[[Any], str]] = {
    "names": names_of,
    "edges": lambda edges: first_names(edges, 4),
    "percent": lambda share: f"{100 * share:.0f} %",
    "shrinkage": shrinkage,
}


@final
class _Wording(Formatter):
    def format_field(self, value: Any, format_spec: str) -> str:
        if value is None:
            return ""
        if isinstance(value, Finding):
            return sentence_of(value)
        if format_spec in _FORMATS:
            return _FORMATS[format_spec](value)
        if "|" in format_spec:
            singular, plural = format_spec.split("|")
            return singular if len(value) == 1 else plural
        if format_spec.startswith("join"):
            return format_spec.removeprefix("join").join(self.format_field(item, "") for item in value)
        return format(value, format_spec)
