"""Reading of stored traces, which the native module then judges again (native/src/traces/correction.rs)."""

# ruff: noqa: S608 - only constants and encoded arrays are inserted into statements

from collections.abc import Collection, Iterator, Mapping
from string import Template

from anyio import to_thread
from spanhouse_storage.ingest.native import name_budgets
from spanhouse_storage.semantics.span_columns import ENVIRONMENT_SQL
lazy from spanhouse_native import correct_traces

from spanhouse_collector.background_job import DatabaseTask
from spanhouse_collector.corrections.extents import MAX_TRACE_SPANS, Extent, minutes_of
from spanhouse_collector.corrections.plan import ROW_KEY, Plan, build_plan
from spanhouse_collector.corrections.terms import Trace, in_minutes, in_traces

_MAX_BYTES = 64 << 20
# No rule needs the end of a prompt or a stack trace. The length is a multiple of four, so that base64 stays valid.
_SHORTENED = "arrayZip(mapKeys({0}), arrayMap(value -> substring(value, 1, 1024), mapValues({0})))".format
# As native/src/traces/stored_spans.rs reads them.
_SPANS = Template(f"""
SELECT {ROW_KEY}, toUInt16(greatest(shardNum(), 1) - 1), arrived, resource_id, service, scope_name, adjusted_count,
    marks, sides, class, entry_type, toUInt32(if($is_context, 0, counting)), seeks, request,
    span_id, parent_span_id, trace_id, ts, toUnixTimestamp64Nano(ts) + clock_offset, duration, name, kind, flags,
    workload, status, attribute_types, {_SHORTENED("attributes")},
    arrayMap(e -> (e.time, e.name, e.attribute_types, {_SHORTENED("e.attributes")}), events),
    arrayMap(l -> (l.flags, l.trace_id, l.span_id), links)
FROM spans_v2 AS s PREWHERE $spans SETTINGS max_result_bytes = $max_bytes
""")
_ENVIRONMENTS = Template(f"""
SELECT id, hex(any({ENVIRONMENT_SQL})) AS environment FROM resources
WHERE tenant = {{tenant:String}} AND id IN (SELECT resource_id FROM spans_v2 AS s WHERE $spans)
GROUP BY id
""")


def divide(extents: Mapping[Trace, Extent], max_spans: int = MAX_TRACE_SPANS) -> Iterator[dict[Trace, Extent]]:
    """Yield the traces in parts, each of which has its spans close together in the table."""
    part, spans = dict[Trace, Extent](), 0
    for trace in sorted(extents, key=lambda trace: (extents[trace].first, trace)):
        if part and spans + extents[trace].spans > max_spans:
            yield part
            part, spans = {}, 0
        part[trace] = extents[trace]
        spans += extents[trace].spans
    if part:
        yield part


class Judge(DatabaseTask):
    async def plan(self, tenant: str, extents: Mapping[Trace, Extent], context: Collection[Trace]) -> Plan:
        """Return what is wrong with the spans of some traces. Raises QueryTooLarge if they do not fit into memory.

        context: those of the traces that must not change.
        """
        spans = f"tenant = {{tenant:String}} AND {in_minutes(minutes_of(extents.values()))} AND {in_traces(extents)}"
        sql = _SPANS.substitute(spans=spans, is_context=in_traces(context), max_bytes=_MAX_BYTES)
        rows = await self._raw(sql, "RowBinary", tenant=tenant)
        resources = await self._rows(_ENVIRONMENTS.substitute(spans=spans), tenant=tenant)
        environments = {row["id"]: bytes.fromhex(row["environment"]) for row in resources}

        def judge() -> Plan:
            return build_plan(self._store.layout, tenant, *correct_traces(tenant, rows, environments, name_budgets()))

        return await to_thread.run_sync(judge)
