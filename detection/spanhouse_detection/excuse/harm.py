"""Changes that look like faults, but harm nobody. Times are unix seconds."""

import anyio
import numpy as np
from spanhouse_query.interface.series import Labels
from spanhouse_query.interface.services import IN_ENVIRONMENT
from spanhouse_query.interface.tenant_data import SPANS_IN_RANGE, TimeRange, range_parameters
from spanhouse_runtime.units import MINUTE_S, SECOND_NS
from spanhouse_storage.semantics.client_addresses import ADDRESS_KEYS
from spanhouse_storage.semantics.span_columns import HAS_FAILED, IS_ENTRY

from spanhouse_detection.excuse.lookup import DETECTION, Lookup, Suspect, Totals
from spanhouse_detection.measure.rows import CALLS, MESSAGES, REQUESTS, Source

_RECENT = 3 * MINUTE_S
_LONGEST_EPISODE = 30 * MINUTE_S
_RETRIES = range(8, 21)
"""How often a person or a client library tries again."""
_MOST = 0.9
_REMAINING_SUCCESSES = 0.6
_MAX_SECONDS = 2
_SAMPLED_SHARE = 0.25
_BURST = 3
_MAX_DRAINING_MINUTES = 20

_CLIENT = ", ".join(f"attributes['{key}']" for key in ("user.id", "enduser.id", "session.id", *ADDRESS_KEYS))
_CLIENTS_SQL = f"""
SELECT
    sum(failed) AS failures, maxIf(failed, client != '') AS own_failures,
    argMax(later, failed) AS own_requests, argMax(earlier, failed) AS own_earlier,
    sum(later - failed) - argMax(later - failed, failed) AS other_successes
FROM
(
    WITH ts >= toDateTime({{onset:UInt32}}) AS is_later
    SELECT
        arrayFirst(value -> value != '', [{_CLIENT}]) AS client,
        countIf(NOT is_later) AS earlier, countIf(is_later) AS later, countIf(is_later AND {HAS_FAILED}) AS failed
    FROM spans_v2
    WHERE {SPANS_IN_RANGE} AND service = {{service:String}} AND {IS_ENTRY} AND %s
    GROUP BY client
)
"""


async def is_one_client(lookup: Lookup, suspect: Suspect) -> bool:
    """Return whether failures are the retries of one client: they come on top of the usual requests, which succeed.

    At night, 3 requests a minute succeed as before, and 12 more fail. So few need no proof. If there are more, the
    spans must name their client. If that has not sent more than before, its usual requests fail, which is harm.
    """
    before, since = await _compare_with_before(lookup, suspect, REQUESTS, suspect.series)
    errors, rate = since("errors"), before.rate("requests")
    if not _successes_continue(before, since):
        return False
    has_more_requests = since("requests") >= rate * since.minutes + errors / 2 and errors >= 1.5 * rate
    is_additional = has_more_requests or since.most("errors") >= max(2 * rate, _RETRIES.start / 2)
    return (is_additional and round(errors) in _RETRIES) or await _names_one_client(lookup, suspect, since)


async def is_sampled_out(lookup: Lookup, suspect: Suspect) -> bool:
    """Return whether only the good requests have vanished, as after tail sampling without weights is switched on.

    No more requests fail than before, and the slowest of each minute are as before. A collapse of traffic reports this.
    """
    source = CALLS if "client" in suspect.labels else REQUESTS
    before = (await lookup.before(source, suspect)).where(suspect.series)
    recent = (await lookup.recent(source, suspect, _RECENT)).where(suspect.series)
    if not 0 < recent.rate("requests") < _SAMPLED_SHARE * before.rate("requests"):
        return False
    if recent("errors") > 2 * before.rate("errors") * recent.minutes + 2:
        return False
    if source is CALLS:
        return True
    slowest, earlier = (totals.most_by_minute("longest") for totals in (recent, before))
    return bool(np.median(slowest) <= 2 * np.quantile(earlier, 0.75))


async def is_draining(lookup: Lookup, suspect: Suspect) -> bool:
    """Return whether messages wait because of a burst, which the consumers will soon have worked off."""
    queue = suspect.labels.get("client", "")
    before, since = await _compare_with_before(lookup, suspect, MESSAGES, {})
    recent = await lookup.recent(MESSAGES, suspect, 2 * MINUTE_S)
    usually_sent, sent = before.where({"server": queue}), since.where({"server": queue})
    if not 0 < _BURST * usually_sent.rate("requests") <= sent.most("requests"):
        return False
    own_share = before.where(suspect.series)("requests") / usually_sent("requests")

    def count_growth(totals: Totals) -> float:
        return own_share * totals.where({"server": queue})("requests") - totals.where(suspect.series)("requests")

    backlog, drained_per_minute = count_growth(since), -count_growth(recent) / recent.minutes
    # A value stays unusual for some minutes after the last late message.
    has_drained = backlog <= (1 - _MOST) * own_share * sent("requests")
    return has_drained or backlog < drained_per_minute * _MAX_DRAINING_MINUTES


async def _compare_with_before(
    lookup: Lookup, suspect: Suspect, source: Source, labels: Labels
) -> tuple[Totals, Totals]:
    """Return the rows of some series before and since the onset."""
    since = (await lookup.recent(source, suspect, _LONGEST_EPISODE)).since(suspect.onset)
    return (await lookup.before(source, suspect)).where(labels), since.where(labels)


def _successes_continue(before: Totals, since: Totals) -> bool:
    expected = (before.rate("requests") - before.rate("errors")) * since.minutes
    return (
        since("requests") - since("errors") >= max(_REMAINING_SUCCESSES * expected - 2 * expected**0.5, 1)
        and expected > 0
    )


async def _names_one_client(lookup: Lookup, suspect: Suspect, since: Totals) -> bool:
    """Ask the spans, unless that takes too long for an alert."""
    labels, onset = suspect.labels, since.start
    conditions = {"span_name": "name = {span_name:String}", "environment": IN_ENVIRONMENT}
    sql = _CLIENTS_SQL % (" AND ".join(own for name, own in conditions.items() if name in labels) or "true")
    time_range = TimeRange(max(onset - DETECTION, 0) * SECOND_NS, suspect.end * SECOND_NS)
    with anyio.move_on_after(_MAX_SECONDS):
        (row,) = await lookup.context.reader.rows(sql, {**labels, **range_parameters(time_range)}, onset=onset)
        has_sent_more = row["own_requests"] / since.minutes > 2 * row["own_earlier"] * MINUTE_S / DETECTION
        return bool(row["own_failures"] >= _MOST * row["failures"] > 0 and row["other_successes"] and has_sent_more)
    return False
