"""The series `traces_flood_share`: which clients cause a surge of requests, with their share of a minute's requests.

Two kinds of client never count as a flood:

- A caller whose share of the requests has not doubled since the calm minutes before the surge, such as a proxy.
- A private address that also called in those minutes, in the previous peak of the last hour, or at the same time
  yesterday, such as a recurring batch.

The environments of a service are added up, and only the ten services with the steepest surges are examined.
"""

from typing import Any

from spanhouse_query.interface.series import METRIC_NAME
from spanhouse_query.interface.tenant_data import Reader, TenantQueries
from spanhouse_runtime.units import DAY_S, MINUTE_MS
from spanhouse_storage.semantics.client_addresses import ADDRESS_KEYS, FLOOD_METRIC
from spanhouse_storage.semantics.span_columns import IS_ENTRY
from spanhouse_storage.table_watch import TableWatch

from spanhouse_alerting.evaluation.recording import Sample, store_series

_MAX_CLIENTS = 5
_MIN_SHARE = 0.05
_MIN_STORED_SPANS = 10  # the share of fewer sampled spans is chance
_MIN_CALM_REQUESTS = 10  # the only public client of the calm minutes is no proxy if it sent fewer
_IDLE_SECONDS = 300  # a surge needs that much history

# The steps within a request have no client. An HTTP request has one, even if an MCP operation counts instead of it.
_IS_FROM_CLIENT = "kind = 'server' AND entry_type != 'none'"
# A surge has ten requests a second, and three times the median of the last hour. The two minutes before it are no
# part of the comparison, because it may have begun in them. Without requests in that hour, there are no rows.
_SURGES_SQL = f"""
SELECT service,
    arraySlice(arraySort(arrayFilter((start, total) -> total <= usual, starts, totals)), -3) AS calm_minutes,
    arraySort((start, total) -> (start > calm_minutes[-1], -total), starts, totals)[1] AS previous_peak,
    length(starts) >= 3 AND latest >= greatest(600, 3 * usual) AS is_surge
FROM
(
    SELECT service, sumIf(total, start = {{minute:UInt32}}) AS latest, medianExactIf(total, is_earlier) AS usual,
        groupArrayIf(start, is_earlier) AS starts, groupArrayIf(total, is_earlier) AS totals
    FROM
    (
        SELECT service, toUInt32(minute) AS start, start < {{minute:UInt32}} - 120 AS is_earlier, sum(requests) AS total
        FROM red_1m
        WHERE tenant = {{tenant:String}} AND {_IS_FROM_CLIENT} AND entry
            AND minute BETWEEN toDateTime({{minute:UInt32}} - 3600) AND toDateTime({{minute:UInt32}})
        GROUP BY service, start
    )
    GROUP BY service
)
ORDER BY is_surge DESC, latest / usual DESC, service
LIMIT 10
"""
_ADDRESS = "arrayFirst(value -> value != '', [{}])".format(", ".join(f"attributes['{key}']" for key in ADDRESS_KEYS))
_PRIVATE_IPV4 = {
    "10.0.0.0": 8,
    "100.64.0.0": 10,
    "127.0.0.0": 8,
    "169.254.0.0": 16,
    "172.16.0.0": 12,
    "192.168.0.0": 16,
}
_PRIVATE = {"::1": 128, "fc00::": 7, "fe80::": 10} | {f"::ffff:{ip}": 96 + bits for ip, bits in _PRIVATE_IPV4.items()}
_IS_PRIVATE = " OR ".join(f"IPv6CIDRToRange(ip, {bits}).1 = toIPv6('{ip}')" for ip, bits in _PRIVATE.items())
# A client is an address, or an IPv6 network, in which one machine can choose any address. The network of IPv4 addresses
# and other texts is `::`. Health probes have private addresses, so they do not lower the usual share of a public proxy.
# Without addresses in the calm minutes, nothing is known about the usual clients.
_CLIENTS_SQL = f"""
SELECT client, stored, is_private AND has_history AS is_own, latest / sum(latest) OVER () AS share,
    calm / greatest({_MIN_CALM_REQUESTS}, sumIf(calm, client != '') OVER (PARTITION BY is_private)) AS usual
FROM
(
    WITH {_ADDRESS} AS address,
        toIPv6OrDefault(splitByChar('/', address)[1]) AS ip,
        toString(IPv6CIDRToRange(ip, 64).1) AS network,
        toUInt32(toStartOfMinute(ts)) AS span_minute,
        span_minute = {{minute:UInt32}} AS is_latest
    SELECT if(uniqUpToIf(1)(address, is_latest) = 1, anyIf(address, is_latest), source) AS client,
        max({_IS_PRIVATE}) AS is_private, max(NOT is_latest) AS has_history,
        countIf(is_latest) AS stored, sumIf(adjusted_count, is_latest) AS latest,
        sumIf(adjusted_count, has({{calm_minutes:Array(UInt32)}}, span_minute)) AS calm
    FROM spans_v2
    WHERE tenant = {{tenant:String}} AND service = {{service:String}} AND {_IS_FROM_CLIENT} AND {IS_ENTRY} AND (%s)
    GROUP BY if(network = '::', address, concat(network, '/64')) AS source
)
QUALIFY client != '' AND share >= {_MIN_SHARE} AND sumIf(calm, client != '') OVER () > 0
ORDER BY share DESC, client
"""


class FloodCounter:
    """Looks for surges in the rollups once a minute. Only for a service that has one, it reads spans."""

    def __init__(self, queries: TenantQueries) -> None:
        self._queries = queries
        self._skipped_minutes = range(0)
        self._watch = TableWatch(queries.store, "spans_v2")
        self._flooded_services: set[str] = set()

    async def update(self, now: int, query_offset: int) -> None:
        """Store the shares of the last complete minute, unless this was tried already. Raises StoreError."""
        end = (now - query_offset) // MINUTE_MS * MINUTE_MS
        minute = (end - MINUTE_MS) // 1000
        if minute in self._skipped_minutes or not (self._flooded_services or self._watch.has_changed()):
            return
        self._skipped_minutes = range(minute, minute + 1)
        self._watch.begin()
        # The zero tells the rule that a flood has ended, and not just lost its data.
        shares = {(service, ""): 0.0 for service in self._flooded_services}
        with self._queries.context(now) as context:
            services = await context.reader.rows(_SURGES_SQL, minute=minute)
            for surge in [service for service in services if service["is_surge"]]:
                clients = await _read_clients(context.reader, surge, minute)
                shares |= {(surge["service"], row["client"]): row["share"] for row in _select_flooding(clients)}
        self._watch.confirm()
        if not services and not self._queries.store.is_embedded:  # a server does not tell whether spans arrive
            self._skipped_minutes = range(minute, minute + _IDLE_SECONDS)
        self._flooded_services = {service for service, client in shares if client}
        # Samples are dated ahead, so that they are stored before a rule reads their time.
        samples: list[Sample] = [
            ({METRIC_NAME: FLOOD_METRIC, "service": service, "address": client}, end + MINUTE_MS // 2, share)
            for (service, client), share in shares.items()
        ]
        if samples:
            await store_series(self._queries.store, self._queries.tenant, samples)


async def _read_clients(reader: Reader, surge: dict[str, Any], minute: int) -> list[dict[str, Any]]:
    """Return the busiest clients of a minute, with their share of its requests and of those in the calm minutes."""
    # A recurring batch is absent from the calm minutes, but has caused an earlier peak of this hour, or ran a day ago.
    starts = (minute - DAY_S, surge["previous_peak"], *surge["calm_minutes"], minute)
    ranges = " OR ".join(f"ts >= toDateTime({start:d}) AND ts < toDateTime({start + 60:d})" for start in starts)
    sql = _CLIENTS_SQL % ranges
    return await reader.rows(sql, service=surge["service"], minute=minute, calm_minutes=surge["calm_minutes"])


def _select_flooding(clients: list[dict[str, Any]]) -> list[dict[str, Any]]:
    # A known private address belongs to the system. Another proxy or steady caller keeps its share in a surge.
    steady_clients = [row for row in clients if row["is_own"] or row["share"] < 2 * row["usual"]]
    # Their new replicas send about as much as they do.
    steady_share = max((row["share"] for row in steady_clients), default=0)
    flooding = [row for row in clients if row["share"] > 1.5 * steady_share and row["stored"] >= _MIN_STORED_SPANS]
    return flooding[:_MAX_CLIENTS]
