"""The shares of private rows that were published unchanged or nearly unchanged."""

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from ...agents.metrics.scoring.copies import equal_to_any
from ...games import Batch
from .gaps import MaskedRows
from .row_encoder import RowEncoder, distances


def reconstruction(
    encoder: RowEncoder,
    members: MaskedRows,
    others: MaskedRows,
    published: Sequence[Batch],
    thinned: Batch,
) -> dict[str, Any]:
    """Measures how often training rows appear among the published rows, compared with held-out rows.

    A row with missing values is compared on its other variables.

    Arguments:
        members: the training rows.
        others: the held-out rows.
        published: the batches that the attacker received.
        thinned: the published rows to which distances are computed. These rows form one batch over the variables of
            `encoder`.

    Returns:
        A dictionary with three entries, each of which has one result for `members` and one for `others`. `copied` is
        the share of rows that were published unchanged. `close` is the share of rows that are nearer to a published row
        than to any other real row. `distance` is the median distance to the nearest published row. Shares have a 95 %
        Clopper-Pearson interval.
    """
    imputed = [rows.imputed(thinned, encoder) for rows in (members, others)]
    real, m = np.concatenate([encoder.encode(rows) for rows in imputed]), len(members)
    to_published = distances(real, encoder.encode(thinned))[:, 0]
    close = to_published < distances(real, real, apart=True)[:, 0]
    return {
        "copied": {"members": _share(copies(members, published)), "others": _share(copies(others, published))},
        "close": {"members": _share(close[:m]), "others": _share(close[m:])},
        "distance": {"members": float(np.median(to_published[:m])), "others": float(np.median(to_published[m:]))},
    }


def _share(hits: NDArray[np.bool_]) -> dict[str, Any]:
    """Returns the share of hits with its Clopper–Pearson interval at 95 %."""
    from scipy.special import betaincinv

    count, n = int(hits.sum()), len(hits)
    low = betaincinv(count, n - count + 1, 0.025) if count else 0.0
    high = betaincinv(count + 1, n - count, 0.975) if count < n else 1.0
    return {"share": count / n, "interval": [float(low), float(high)]}


def copies(rows: MaskedRows, published: Sequence[Batch]) -> NDArray[np.bool_]:
    """Returns a mask, `[n]`, of the rows that equal at least one published row. A row's missing values are ignored."""
    space = rows.batch.space
    return equal_to_any(rows.matrix(), np.concatenate([batch.matrix(space.names) for batch in published]))
