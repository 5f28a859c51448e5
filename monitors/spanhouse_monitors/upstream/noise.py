"""Totals with noise, which are sent in place of the histograms of the metrics in `upstream_noise`."""

import logging
from collections import Counter, defaultdict
from collections.abc import Mapping

from opendp.domains import atom_domain
from opendp.measurements import make_laplace
from opendp.metrics import absolute_distance
from opendp.mod import enable_features
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.upstream.histogram import Histogram
from spanhouse_monitors.upstream.options import Noise
from spanhouse_monitors.upstream.points import IS_SUPPORTED, NODE
from spanhouse_monitors.upstream.rollups import Origin, Rollups, build_key
from spanhouse_monitors.upstream.source import TIME_RANGE

logger = logging.getLogger("spanhouse")

_PREFIX = "noisy."
# Contributions are whole multiples of the bound divided by this, because rounding errors of floats can reveal them.
_STEPS = 1 << 20
_SELECTED = "tenant = {tenant:String} AND metric IN {metrics:Array(String)}"
_UNSUPPORTED = f"SELECT DISTINCT metric FROM metric_series WHERE {_SELECTED} AND NOT {IS_SUPPORTED}"
_CONTRIBUTIONS = f"""
SELECT metric, least(sum(if(is_delta, total, total / points)) AS unbounded, 1e300) AS amount
FROM
(
    SELECT series, sum(greatest_value) AS total, count() AS points
    FROM
    (
        SELECT series, max(value) AS greatest_value FROM metric_numbers
        WHERE {_SELECTED} AND {TIME_RANGE} AND isFinite(value)
        GROUP BY series, ts
    )
    GROUP BY series
) AS p
INNER JOIN
(
    SELECT series, metric, resource_id, type = 'sum' AND temporality = 'delta' AS is_delta
    FROM metric_series WHERE {_SELECTED} AND {IS_SUPPORTED}
    LIMIT 1 BY series
) AS s USING series
INNER JOIN
(
    SELECT id AS resource_id, {NODE} AS node FROM resources WHERE tenant = {{tenant:String}} LIMIT 1 BY id
) AS r USING resource_id
GROUP BY metric, node
HAVING unbounded > 0
"""


class NoisyTotals:
    """The sum over all hosts for each metric. It has no attributes, whose existence could reveal a host."""

    def __init__(self, noise: Mapping[str, Noise]) -> None:
        enable_features("contrib")  # OpenDP requires this for its Laplace mechanism
        self._noise = noise
        self._mechanisms = {
            metric: make_laplace(atom_domain(T="i64"), absolute_distance(T="i64"), _STEPS / epsilon)
            for metric, (epsilon, _) in noise.items()
        }
        self._reported: set[str] = set()

    async def release(self, reader: Reader, origin: Origin) -> Rollups:
        """Return the totals of the minute that ends at the origin's time. At most one result for it may be sent."""
        metrics = list(self._noise)
        for metric in {row["metric"] for row in await reader.rows(_UNSUPPORTED, metrics=metrics)} - self._reported:
            self._reported.add(metric)
            logger.warning("upstream_noise counts %r as 0: send it as a gauge or as a counter with deltas", metric)
        steps: Counter[str] = Counter()
        for row in await reader.rows(_CONTRIBUTIONS, metrics=metrics, since=origin.at - MINUTE_MS, until=origin.at):
            steps[row["metric"]] += round(min(row["amount"] / self._noise[row["metric"]].bound, 1) * _STEPS)
        rollups: Rollups = defaultdict(Histogram)
        for metric, add_noise in self._mechanisms.items():
            total = add_noise(steps[metric]) / _STEPS * self._noise[metric].bound
            rollups[build_key(_PREFIX + metric, "", {}, origin)].record(total)
        return rollups
