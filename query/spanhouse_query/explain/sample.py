"""A sample of whole traces from a range, as columns.

A range with very many spans is sampled from evenly spaced periods (`traces/sample_plan.py`). If even these are too
large, only the traces with the greatest ids are read. So a short burst between two periods is only in the rollups,
which report it as harm without a cause.
"""

from collections.abc import Mapping
from dataclasses import dataclass, fields, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray
from spanhouse_calls.groups import group_rows
from spanhouse_calls.spans import DATABASE, EXTERNAL, SERVICE, Kind
from spanhouse_storage.columns import Columns, Flags, Names, Table, columns_of
from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.semantics.conventions import HTTP_STATUS, RPC_STATUS
from spanhouse_storage.semantics.span_columns import HAS_GRAPHQL_FAILURE, IS_ERROR, START_NS
lazy from spanhouse_native import name_code

from spanhouse_query.explain.question import Question
from spanhouse_query.filters.operation_names import has_operation
from spanhouse_query.filters.span_filter import MAX_DURATION
from spanhouse_query.service_map.node_names import display_names, qualified_display_names
from spanhouse_query.service_map.peer_services import Peer, find_callees
from spanhouse_query.store_access.ownership import IN_ENVIRONMENT
from spanhouse_query.store_access.reader import ALL_ENVIRONMENTS, SMALL_READ, Reader
from spanhouse_query.store_access.request_definition import RequestDefinition
from spanhouse_query.store_access.roles import read_roles
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.sample_plan import Plan

MAX_SPANS = 100_000
"""The size of a sample. A trace with more than a fifth of this is left out."""

# A trace has a random number from 0 to 1. Its priority is this number, divided by the greatest boost of its spans. The
# sample has the traces with the lowest priorities. For each operation, the spans whose own priority is below the
# greatest one in the sample are then a uniform sample.
_RANDOM = "(cityHash64(trace_id) / 18446744073709551616)"
_BOOST = "transform(cityHash64(service, name), {keys:Array(UInt64)}, {boosts:Array(Float64)}, 1.)"
_TRACES = f"""cityHash64(trace_id) IN (
    SELECT trace FROM
    (
        SELECT trace, sum(spans) OVER (ORDER BY priority, trace) AS total FROM
        (
            SELECT cityHash64(trace_id) AS trace, min({_RANDOM} / {_BOOST}) AS priority, count() AS spans
            FROM spans_v2 WHERE tenant = {{tenant:String}} AND (%(reach)s)
            GROUP BY trace HAVING max((%(requests)s) AND %(selected)s) AND spans <= {{most:UInt64}} / 5
            ORDER BY priority LIMIT {{most:UInt64}}
        )
    )
    WHERE total <= {{most:UInt64}})"""
_LARGE_TRACES_SQL = """
SELECT count() AS traces FROM
(
    SELECT 1 FROM spans_v2 WHERE tenant = {tenant:String} AND (%(reach)s)
    GROUP BY cityHash64(trace_id) HAVING max((%(requests)s) AND %(selected)s) AND count() > {most:UInt64} / 5
)
"""
# An event whose name contains a number probably contains data.
_EVENTS = "arraySort(arrayDistinct(arrayFilter(name -> NOT match(name, '[0-9\\\\n]'), events.name::Array(String))))"
# One search in the keys is much faster than a lookup for each key.
_VALUE_OF = "mapValues(attributes)[arrayFirstIndex(attribute -> attribute IN {}, mapKeys(attributes))]".format
_HTTP_CODE = _VALUE_OF(HTTP_STATUS)
_RPC_CODE = _VALUE_OF(RPC_STATUS)
_ERROR_TYPE = _VALUE_OF("('error.type')")
_EXCEPTION_TYPE = "events.attributes[indexOf(events.name, 'exception')]['exception.type']"
_REASON = f"concat({_EXCEPTION_TYPE}, {_ERROR_TYPE}, replaceRegexpAll(left(status_message, 200), '[0-9]+', ''))"
_OWNER = "toLowCardinality(if(workload = '', service, workload))"
_IS_INCOMING = """kind = 'server' AND entry_type NOT IN ('none', 'nested')
    OR kind IN ('internal', 'unspecified') AND entry_type = 'remote'"""
_SPANS_SQL = f"""
SELECT
    trace_id, cityHash64(trace_id) AS trace, cityHash64(trace_id, span_id) AS key,
    if(parent_span_id = toFixedString('', 8), 0, cityHash64(trace_id, parent_span_id)) AS parent_key,
    {_OWNER} AS owner, name, toUInt8(kind) AS role, toBool({IS_ERROR} OR {HAS_GRAPHQL_FAILURE}) AS error,
    {START_NS} AS start, toInt64(least(duration, {MAX_DURATION})) AS length, toUInt8(peer_type) AS node_type, peer,
    toLowCardinality(substringUTF8(arrayStringConcat({_EVENTS}, '\\n'), 1, 1000)) AS steps, resource_id,
    toLowCardinality(concat(leftUTF8({_HTTP_CODE}, 3), ' ', leftUTF8({_RPC_CODE}, 40))) AS code,
    toBool(error AND match(concat(status_message, {_ERROR_TYPE}), '(?i)timed?[ _-]?out|deadline')) AS timed_out,
    toUInt64(if(error AND {_REASON} != '', cityHash64({_REASON}), 0)) AS reason,
    toBool((%(requests)s) AND %(selected)s) AS is_selected,
    request AS request_name, toBool({_IS_INCOMING}) AS is_incoming,
    toBool(entry_type = 'repeated') AS is_repeated, toBool(NOT %(is_timed)s) AS is_stream,
    adjusted_count, {_RANDOM} AS random, {_BOOST} AS boost
FROM spans_v2 WHERE tenant = {{tenant:String}} AND (%(reach)s)
"""
_IS_OF_SERVICES = "(service IN {services:Array(String)} OR workload IN {services:Array(String)})"
_ALIASES = {"service": "owner", "kind": "role", "duration": "length", "peer_type": "node_type", "events": "steps"}


@dataclass(frozen=True, slots=True)
class Spans(Table):
    """Sampled spans. service, name, peer, events, code: indexes of names. events: their names, one in each line.

    trace, key, parent_key: hashes of the ids; parent_key is 0 without a parent. is_selected: whether the span is in
    the range, and has the service and operation of the question. count: the spans that it represents. It is 0 for a
    span that is only in the sample because another span of its trace was preferred. code: an HTTP status from 400
    on, or the name of an RPC's code other than OK. timed_out: whether its error names a timeout.
    reason: a hash of the type and the message of its error, without numbers; 0 if it has neither.
    request_name: the index of the name that it gives to its request, or 0. is_incoming: whether it handles a call of
    another process. is_repeated: whether another request stands for the same work. is_stream: whether its duration is
    no latency.
    """

    trace_id: NDArray[np.void]
    trace: NDArray[np.uint64]
    key: NDArray[np.uint64]
    parent_key: NDArray[np.uint64]
    service: NDArray[np.uint32]
    name: NDArray[np.uint32]
    kind: NDArray[np.uint8]
    error: Flags
    start: NDArray[np.int64]
    duration: NDArray[np.int64]
    peer_type: NDArray[np.uint8]
    peer: NDArray[np.uint32]
    events: NDArray[np.uint32]
    code: NDArray[np.uint32]
    timed_out: Flags
    reason: NDArray[np.uint64]
    resource_id: NDArray[np.uint64]
    is_selected: Flags
    count: NDArray[np.float64]
    request_name: NDArray[np.uint32]
    is_incoming: Flags
    is_repeated: Flags
    is_stream: Flags


_TYPES = "V16 <u8 <u8 <u8 <u4 <u4 u1 ? <i8 <i8 u1 <u4 <u4 <u4 ? <u8 <u8 ? <f8 <u4 ? ? ?"
_NO_SPANS = Spans(*(np.zeros(0, type_) for type_ in _TYPES.split()))


@dataclass(frozen=True, slots=True)
class Sample:
    """The spans from a plan. share: the part of the range's traces that it has, without the preferred ones.

    large_traces: the number of traces that were left out for their size.
    """

    spans: Spans
    plan: Plan
    share: float
    large_traces: int = 0


async def read_sample(
    reader: Reader, plan: Plan, question: Question, boosts: Mapping[int, float], names: Names, size: float
) -> Sample:
    """Return the traces that the question selects, or all if few.

    boosts: by the hash of service and operation. size: the share of MAX_SPANS to read.
    """
    max_spans = round(size * MAX_SPANS)
    if not plan.slices:
        return Sample(_NO_SPANS, plan, plan.share)
    selected = _IS_OF_SERVICES if question.services else "true"
    selected += f" AND {IN_ENVIRONMENT} {ALL_ENVIRONMENTS}" if reader.environment else ""
    selected += "" if question.operation is None else f" AND {has_operation('name')}"
    time_range = TimeRange(plan.slices[0].reach.start, plan.slices[-1].reach.end)
    definition = RequestDefinition(await read_roles(reader, time_range), shows_sidecars=True)
    parts = {
        "is_timed": definition.is_timed_span,
        "reach": plan.reach_sql,
        "requests": plan.requests_sql,
        "selected": selected,
    }
    parameters: dict[str, Any] = {
        "services": sorted(question.services),
        "operation": question.operation or "",
        "keys": [0, *boosts],
        "boosts": [1.0, *boosts.values()],
        "most": max_spans,
        "from": time_range.start,
        **definition.parameters,
    }

    async def read(sql: str, settings: Settings | None = None) -> Columns:
        return columns_of(await reader.raw(sql % parts, output="Native", settings=settings, **parameters), names)

    # Choosing among few spans costs more than reading all. Their number is an estimate, so the read has a limit.
    limit = min(MAX_SPANS // 5, max_spans)
    columns = await read(f"{_SPANS_SQL} LIMIT {limit}", SMALL_READ) if plan.rows < limit else None
    large_traces = 0
    if columns is None or len(columns.get("key", ())) == limit:
        columns = await read(f"{_SPANS_SQL} AND {_TRACES}")
        large_traces = int((await read(_LARGE_TRACES_SQL))["traces"][0])
    if not columns:
        return Sample(_NO_SPANS, plan, plan.share, large_traces)
    reader.rows_read += len(columns["key"])
    priority = columns["random"] / columns["boost"]
    max_priority = 1.0 if len(priority) < 0.8 * max_spans else _greatest_minimum(priority, columns["trace"])
    probability = np.minimum(1, max_priority * columns["boost"])
    columns["count"] = (priority <= max_priority) * columns["adjusted_count"] / probability
    texts = list(names)
    codes, index = np.unique(columns["code"], return_inverse=True)
    columns["code"] = names.numbers(name_code(*texts[code].split(" ", 1)) for code in codes.tolist())[index]
    spans = Spans(*(columns[_ALIASES.get(field.name, field.name)] for field in fields(Spans)))
    return Sample(await _name_peers(reader, spans, time_range, names), plan, max_priority * plan.share, large_traces)


async def _name_peers(reader: Reader, spans: Spans, time_range: TimeRange, names: Names) -> Spans:
    """Replace the peers of calls by the names of their nodes on the service map."""
    calls = np.flatnonzero((spans.peer_type > 0) & ~np.isin(spans.key, spans.parent_key[spans.kind >= Kind.SERVER]))
    if not spans.peer_type.any():
        return spans
    group, first = group_rows(spans.service[calls], spans.peer[calls], spans.peer_type[calls])
    texts, examples = list(names), spans[calls[first]]
    node_names = await reader.fetch_node_names()
    peers = [Peer(texts[service], texts[peer]) for service, peer in zip(examples.service, examples.peer, strict=True)]
    hosts = {peer for peer, type_ in zip(peers, examples.peer_type, strict=True) if type_ in (SERVICE, EXTERNAL)}
    callees = await find_callees(reader, hosts, time_range, node_names.services)
    databases = {texts[peer] for peer in examples.peer[examples.peer_type == DATABASE]}
    display = display_names(node_names.databases | databases) | qualified_display_names(texts, node_names)
    nodes = (callees[peer].service if peer in callees else display.get(peer.address, peer.address) for peer in peers)
    peer = names.numbers(display.get(text, text) for text in texts)[spans.peer]
    peer[calls] = names.numbers(nodes)[group]
    return replace(spans, peer=peer)


def _greatest_minimum(priority: NDArray[np.float64], trace: NDArray[np.uint64]) -> float:
    order = np.argsort(priority)
    first_of_traces = np.unique(trace[order], return_index=True)[1]
    return float(priority[order[first_of_traces.max()]])
