"""The search for new work at a slow database or host, which can come from any of its clients."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from spanhouse_runtime.units import SECOND_NS, humanize_duration
from spanhouse_storage.semantics.span_columns import START_NS

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.details import CALL_COLUMNS, quote_statement
from spanhouse_query.explain.finding import Finding, format_number, format_share, format_times, is_among, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.span_choice import KEY, choose_periods, stored_keys
from spanhouse_query.filters.values import Bindings
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.normalization import normalize_sql
from spanhouse_query.traces.sample_plan import Plan, period_sql

_MAX_ROWS = 100_000
_SLOW_CALLS = 30
_MIN_FACTOR = 4
_MIN_OVERLAP = 0.75
_CLIENTS_SQL = f"""
WITH {CALL_COLUMNS}, %(later)s AS is_later, {START_NS} AS start
SELECT service, name, concat(system, ' ', if(address = '', namespace, address)) AS target, port,
    any(text) AS example, any(system) AS dialect,
    %(statement)s AS statement, max({KEY} IN {{keys:Array(UInt64)}}) AS is_slow,
    countIf(is_later) AS calls, sumIf(duration, is_later) / calls AS mean,
    count() - calls AS usual_calls, sumIf(duration, NOT is_later) / greatest(usual_calls, 1) AS usual_mean,
    lower(hex(argMaxIf(trace_id, duration, is_later))) AS longest,
    arrayAvg(maxForEach(arrayMap((first, last) -> start < last AND first < start + duration,
        {{starts:Array(Int64)}}, {{ends:Array(Int64)}}))) AS overlap
FROM spans_v2 WHERE tenant = {{tenant:String}} AND (kind = 'client' OR peer_type = 'database') AND (%(periods)s)
GROUP BY service, name, target, port, normalizedQueryHash(text) HAVING calls > 0 AND target != ' '
ORDER BY is_slow DESC, calls * mean DESC LIMIT 200
"""


async def blame_other_client(
    reader: Reader, forest: Forest, findings: Sequence[Finding], plans: Sequence[Plan]
) -> list[Finding]:
    """If the strongest finding is a slow peer, and other work overlaps its calls, their sender is no cause."""
    slow = max(findings, key=lambda finding: finding.score, default=None)
    if not slow or slow.evidence.type != "peer" or slow.shared or not (peer := slow.evidence.peer):
        return list(findings)
    if not (evidence := await _find_other_work(reader, forest, slow, plans)):
        return list(findings)
    is_other_service = evidence.caller != slow.evidence.caller
    node, other = (peer, evidence.caller or "") if is_other_service else (slow.node, slow.other)
    moved = [replace(own, node=node, other=other, has_both_ends=False) if own is slow else own for own in findings]
    return [*moved, Finding(node, evidence, 0, is_strong=False)]


async def _find_other_work(reader: Reader, forest: Forest, slow: Finding, plans: Sequence[Plan]) -> Evidence | None:
    """Return the calls that are much more frequent than before, or much longer even than the slow ones."""
    spans, peer = forest.spans, slow.evidence.peer or ""
    spans_per_second = plans[1].rows / sum(slice_.reach.seconds for slice_ in plans[1].slices)
    periods = choose_periods(forest, slow.affected, round(_MAX_ROWS / max(spans_per_second, 1) * SECOND_NS))
    calls = slow.affected[spans.start[slow.affected] >= periods[1].start][-_SLOW_CALLS:]
    read = " OR ".join(f"{period_sql(own)} AND ({plan.reach_sql})" for own, plan in zip(periods, plans, strict=True))
    bind = Bindings()
    parts = {"later": period_sql(periods[1]), "periods": read, "statement": normalize_sql("example", "dialect", bind)}
    times = {"starts": spans.start[calls].tolist(), "ends": (spans.start + spans.duration)[calls].tolist()}
    rows = await reader.rows(_CLIENTS_SQL % parts, bind.parameters | times, keys=stored_keys(forest, calls))
    for row in rows:
        victim, usual_calls = rows[0], row["usual_calls"] * periods[1].seconds / periods[0].seconds
        is_same_peer = row["target"] == victim["target"] and len({row["port"], victim["port"]} - {""}) <= 1
        is_beside = is_same_peer and victim["is_slow"] and not row["is_slow"]
        # In a surge, all calls are more frequent.
        has_outgrown = row["calls"] * victim["usual_calls"] > _MIN_FACTOR * row["usual_calls"] * victim["calls"]
        is_more = has_outgrown and row["calls"] > _MIN_FACTOR * usual_calls
        is_longer = row["mean"] >= max(_MIN_FACTOR * row["usual_mean"], spans.duration[calls].mean())
        if is_beside and row["overlap"] >= _MIN_OVERLAP and (is_more or is_longer):
            return _describe(row, peer, usual_calls)
    return None


def _describe(row: Mapping[str, Any], peer: str, usual_calls: float) -> Evidence:
    service, work = row["service"], quote_statement(row["statement"]) or shown(row["name"])
    text = (
        f"{shown(service)} sends {work} to {shown(peer)} {format_times(row['calls'])} instead of "
        f"{format_number(usual_calls)}; this takes on average {humanize_duration(round(row['mean']))}, "
        f"and overlaps {format_share(row['overlap'])} of the slowest calls."
    )
    q = f"{is_among('service', [service])} and {is_among('operation', [row['name']])}"
    return Evidence(type="clients", text=text, z=0, caller=service, peer=peer, q=q, examples=[row["longest"]])
