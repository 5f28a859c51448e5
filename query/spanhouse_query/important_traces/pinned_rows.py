"""Keeps the column `is_pinned` equal to the pins. The retention spares the rows that have it."""

from spanhouse_storage.sql import literal

from spanhouse_query.important_traces.marks import read_marks
from spanhouse_query.store_access.reader import Reader

_RESOURCES = "SELECT DISTINCT resource_id AS id FROM important_logs WHERE {of_tenant} AND {has_pin}"


async def flag_pinned_rows(reader: Reader) -> None:
    """Set and clear the column in all rows of a tenant. ClickHouse changes them in the background."""
    pins = await read_marks(reader, "tenant = {tenant:String} AND reason = 'pinned'")
    ids = ", ".join(f"x'{trace_id}'" for trace_id in ("0" * 32, *(pin.id for pin in pins)))
    has_pin = f"trace_id IN ({ids})"
    of_tenant = f"tenant = {literal(reader.tenant)}"
    resources = await reader.rows(_RESOURCES.format(of_tenant=of_tenant, has_pin=has_pin)) if pins else []
    is_used = f"id IN {[0, *(row['id'] for row in resources)]}"
    # The conditions list their values, because replicated tables accept no subquery in a mutation.
    for table, condition in {"important_spans": has_pin, "important_logs": has_pin, "log_resources": is_used}.items():
        is_wrong = f"{of_tenant} AND is_pinned != ({condition})"
        if await reader.rows(f"SELECT 1 AS found FROM {table} WHERE {is_wrong} LIMIT 1"):
            local_table = reader.store.layout.local_table(table)
            await reader.pool.execute(f"ALTER TABLE {local_table} UPDATE is_pinned = {condition} WHERE {is_wrong}")
