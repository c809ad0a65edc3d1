"""The warnings about too few rows for a privacy budget, and about clipped rows."""

import warnings
from types import SimpleNamespace

import networkx as nx
import numpy as np
import pytest

from nashgossip.games import Bernoulli, Game, Gaussian, PlayerSpec, Privacy
from nashgossip.games.families import GaussianDiagonal
from nashgossip.games.privacy import PrivacyWarning, release_noise, row_bound, rows_needed
from nashgossip.games.releases.privacy_warning import warn_of_privacy
from nashgossip.runners import play
from nashgossip.topology import attach_alpha

BITS = Bernoulli((16,))


def bits(rows, seed=0):
    return PlayerSpec(BITS, data=np.ones((rows, 16), np.uint8), smoothing=1.0, privacy=Privacy(1.0, seed=seed))


def warnings_of(*specs):
    with warnings.catch_warnings(record=True, action="always") as caught:
        warn_of_privacy(dict(enumerate(specs)))
    return [str(one.message) for one in caught]


def test_the_rows_needed_are_those_at_which_the_noise_equals_the_largest_signal():
    budget = Privacy(0.3, seed=0)
    needed, signal = rows_needed(budget, BITS.size), row_bound(BITS, budget)
    below, at = (release_noise(BITS, rows, budget) * np.sqrt(BITS.size) for rows in (needed - 1, needed))
    assert below > signal >= at


def test_players_with_too_few_rows_share_one_warning_and_still_play():
    assert warnings_of(bits(15), PlayerSpec(BITS, data=np.ones((1, 16), np.uint8))) == []
    assert warnings_of(bits(15), bits(14)) == [
        "privacy noise exceeds the signal of player 1 with fewer than 15 rows, whose messages then mislead others; "
        "add rows, leave such players out, or raise privacy.epsilon"
    ]
    game = Game(attach_alpha(nx.path_graph(3), 0.5), {k: bits(k + 1, seed=k) for k in range(3)})
    with pytest.warns(PrivacyWarning, match="of 3 players with fewer than 15 rows") as caught:
        outcome = play(game, moves=3)
    assert len(caught) == 1
    assert outcome.summary()["privacy"]["epsilon_max"] == 1.0


def test_a_black_box_model_declares_the_rows_that_it_needs():
    def spec(needed):
        return PlayerSpec(
            model=lambda: SimpleNamespace(space=BITS.space, rows_needed=needed),
            data=np.ones((20, 16), np.uint8),
            privacy=Privacy(1.0, seed=0),
        )

    assert warnings_of(spec(20)) == []
    assert "fewer than 21 rows" in warnings_of(spec(21))[0]


@pytest.mark.parametrize("family", [Gaussian((1,)), GaussianDiagonal((1,))])
def test_rows_beyond_the_clipping_bound_are_counted_once(family):
    def spec(*values):
        return PlayerSpec(family, data=np.r_[np.zeros(50), values][:, None], privacy=Privacy(1.0, clip=2.0, seed=0))

    assert warnings_of(spec(1.0)) == []
    [warning] = warnings_of(spec(3.0, 1e200), spec(-9.0))
    assert warning.startswith("the statistics of 3 of 103 private rows exceed privacy.clip and are scaled down")
    assert np.isfinite(spec(3.0, 1e200).private_mean()).all()
