"""Gives a class and an entry type to the spans and rollups that have none, so that they count as they did.

Until release 0.4.0, and in the views, each SERVER, CONSUMER and root span was a request. Such a row gets its class from
what is known about its service:

    service                               row               class     further columns
    has only root CLIENT spans            CLIENT, root      library
    is only a sidecar                     SERVER            sidecar   workload
    any other                             a request         request
    any                                   not a request     none

Release 0.6.0 left the entry types `local` and `step` to its queries. Such a row gets their verdict.

A rollup also gets the environment of its service, if that had only one. The class is in the key of rollups, so their
tables are copied and exchanged. `red_1d` comes last, so that a repeated run finds the same facts about the services.
"""

# ruff: noqa: S608 - only constants, numbers and quoted values are inserted into statements

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date

from spanhouse_storage.migrations.one_layout.nested_operations import IS_UNDECIDED, NestedOperations
from spanhouse_storage.migrations.preconditions import require_exchange, require_space, require_visible_rows
from spanhouse_storage.migrations.progress import Progress
from spanhouse_storage.migrations.upgrade import Upgrade
from spanhouse_storage.semantics.span_columns import ENVIRONMENT_SQL
from spanhouse_storage.sql import literal

_ROLLUPS = {"red_1m": "minute", "red_1h": "hour", "red_1d": "day"}
_SPAN_TABLES = ("spans_v2", "important_spans")
_IS_OLD = f"(entry_type = 'unknown' OR {IS_UNDECIDED})"
_SERVICE = "concat(tenant, '/', service)"
_SERVICES = f"""
SELECT {_SERVICE}::String AS name,
    if(max(class IN ('request', 'stream', 'library') AND workload = ''), '', max(workload))::String AS sidecar_of,
    NOT max(class IN ('request', 'stream') OR class = 'unknown' AND entry AND kind NOT IN ('client', 'producer'))
        AS only_calls
FROM red_1d GROUP BY name HAVING max(class = 'unknown') AND (sidecar_of != '' OR only_calls)
"""
# As in sidecars.rs, for the last day of spans without a class. Other rows may not exist yet.
_SIDECARS = f"""
WITH attributes['istio.canonical_service'] AS canonical, attributes['node_id'] AS proxy_id,
    (SELECT max(last_seen) FROM red_1d WHERE class = 'unknown') AS last
SELECT {_SERVICE}::String AS name, max(canonical)::String AS sidecar_of FROM spans_v2
WHERE ts BETWEEN last - INTERVAL 1 DAY AND last + INTERVAL 1 SECOND GROUP BY name
HAVING min(attributes['component'] = 'proxy' AND canonical NOT IN ('', 'unknown')
    AND if(proxy_id = '', NOT match(canonical, '(in|e)gressgateway$'), startsWith(proxy_id, 'sidecar~')))
"""
_ENVIRONMENTS = f"""
WITH {ENVIRONMENT_SQL} AS environment, first_seen < {{day}} + INTERVAL 1 DAY AND last_seen >= {{day}} AS is_active,
    if(max(is_active), groupUniqArrayIf(environment, is_active), groupUniqArray(environment)) AS environments
SELECT tenant, service::String AS service_name, if(length(environments) = 1, environments[1], '') AS only_environment
FROM resources WHERE NOT only_metrics GROUP BY tenant, service_name
"""
_DAYS = """
SELECT shard, date, sumIf(count, is_source) AS source_rows, sumIf(total, NOT is_source) AS copied,
    sumIf(total, is_source) AS expected
FROM ({source} UNION ALL {copy}) GROUP BY shard, date HAVING expected != copied
"""
_COUNTS = """
SELECT {shard} AS shard, toString(toDate({time})) AS date, count() AS count, sum(spans) AS total,
    {is_source} AS is_source
FROM {table} GROUP BY shard, date
"""


@dataclass(frozen=True, slots=True)
class _Services:
    """SQL for facts about the service of a row. workload: empty unless it is a sidecar."""

    workload: str
    only_calls: str
    operations: NestedOperations

    def new_columns(self, day: str, *, name: str, is_request: str, is_root: str) -> dict[str, str]:
        """Return the new values of a row of a day in ISO format. name: the column with the name of its span."""
        is_nested = self.operations.is_nested((date.fromisoformat(day) - date(1970, 1, 1)).days, name)
        new_class = f"""multiIf(
            NOT ({is_request}), 'none',
            {self.workload} != '', if(kind = 'server', 'sidecar', 'none'),
            {self.only_calls}, 'library',
            'request')"""
        entry_type = f"multiIf(NOT ({is_request}), if(kind = 'server', 'nested', 'none'), {is_root}, 'root', 'remote')"
        return {
            "class": f"multiIf(class = 'unknown', {new_class}, {is_nested}, 'none', class::String)",
            "workload": f"if(class = 'unknown', {self.workload}, workload)",
            "entry_type": f"""multiIf(
                entry_type = 'unknown', {entry_type},
                {is_nested}, if(entry_type = 'local', 'nested', 'none'),
                {IS_UNDECIDED}, 'remote',
                entry_type::String)""",
        }


async def _has_old_rows(upgrade: Upgrade, table: str) -> bool:
    if "entry_type" not in await upgrade.list_columns(table):
        return bool(await upgrade.rows(f"SELECT 1 FROM {table} LIMIT 1"))
    return bool(await upgrade.rows(f"SELECT 1 FROM {table} WHERE {_IS_OLD} LIMIT 1"))


async def check(upgrade: Upgrade) -> None:
    for table in _ROLLUPS:
        if await _has_old_rows(upgrade, table):
            await require_exchange(upgrade)
            await require_space(upgrade, table, lambda partitions: sum(partitions) + max(partitions))
            if not upgrade.store.is_embedded:
                await require_visible_rows(upgrade, table)


async def classify(upgrade: Upgrade) -> None:
    services = await _read_services(upgrade)
    for table in _SPAN_TABLES:
        if await _has_old_rows(upgrade, table):
            await _classify_spans(upgrade, table, services)
    for table, time in _ROLLUPS.items():
        copy = f"{table}_copy"
        if await _has_old_rows(upgrade, table):
            await _copy_rollup(upgrade, table, copy, time, services)
            await upgrade.change_local(f"EXCHANGE TABLES {upgrade.local(table)} AND {upgrade.local(copy)}")
        await upgrade.drop_local(copy)


async def _read_services(upgrade: Upgrade) -> _Services:
    """Put the facts into the SQL as constants, because replicated tables accept no subquery in a mutation."""
    rows = await upgrade.rows(_SERVICES)
    sidecars = (*rows, *await upgrade.rows(_SIDECARS))
    workloads = {"": ""} | {row["name"]: row["sidecar_of"] for row in sidecars if row["sidecar_of"]}
    scripts = ["", *(row["name"] for row in rows if row["only_calls"])]
    names, values = (", ".join(map(literal, texts)) for texts in (workloads, workloads.values()))
    return _Services(
        workload=f"transform({_SERVICE}::String, [{names}], [{values}], '')",
        only_calls=f"{_SERVICE} IN [{', '.join(map(literal, scripts))}]",
        operations=await NestedOperations.read(upgrade),
    )


async def _classify_spans(upgrade: Upgrade, table: str, services: _Services) -> None:
    is_root = "parent_span_id = toFixedString('', 8)"
    is_request = f"kind IN ('server', 'consumer') AND NOT bitTest(marks, 4) OR {is_root}"
    days = await upgrade.rows(
        f"SELECT _partition_id AS day, count() AS spans FROM {upgrade.all_rows(table)} WHERE {_IS_OLD} GROUP BY day"
    )
    progress = Progress(f"classifying {table}", sum(day["spans"] for day in days), upgrade.report)
    for day in days:
        columns = services.new_columns(day["day"], name="name", is_request=is_request, is_root=is_root)
        changes = ", ".join(f"{name} = {value}" for name, value in columns.items())
        await upgrade.mutate(table, f"UPDATE {changes} IN PARTITION ID {literal(day['day'])} WHERE {_IS_OLD}")
        progress.advance(day["spans"])


async def _copy_rollup(upgrade: Upgrade, table: str, copy: str, time: str, services: _Services) -> None:
    """Copy the days whose sum of spans differs between the tables. A day that was cut short is deleted first."""
    if definition := await upgrade.read_definition(table):
        names = f"{upgrade.local(copy)} AS {upgrade.local(table)}"
        await upgrade.change_local(f"CREATE TABLE IF NOT EXISTS {names} ENGINE = {definition.engine}")
    await upgrade.wait_for_replicas(table)
    await upgrade.wait_for_replicas(copy)
    counts = {
        side: _COUNTS.format(shard=upgrade.shard, time=time, table=upgrade.all_rows(name), is_source=int(name == table))
        for side, name in (("source", table), ("copy", copy))
    }
    days = await upgrade.rows(_DAYS.format(**counts))
    if partial_dates := sorted({day["date"] for day in days if day["copied"]}):
        await upgrade.mutate(copy, f"DELETE WHERE toString(toDate({time})) IN {partial_dates}")
        days = await upgrade.rows(_DAYS.format(**counts))

    columns = await upgrade.list_columns(table)
    is_root = "kind NOT IN ('server', 'consumer')"
    progress = Progress(f"classifying {table}", sum(day["source_rows"] for day in days), upgrade.report)
    for day in days:
        new_values = services.new_columns(day["date"], name="operation", is_request="entry", is_root=is_root)
        new_values["environment"] = "if(class = 'unknown', only_environment, environment)"
        select = _select_day(upgrade, table, time, day, [new_values.get(column, column) for column in columns])
        await upgrade.insert(copy, ", ".join(columns), select, day["shard"], {"min_insert_block_size_rows": 100_000})
        progress.advance(day["source_rows"])
    await upgrade.wait_for_replicas(copy)


def _select_day(upgrade: Upgrade, table: str, time: str, day: Mapping[str, object], values: list[str]) -> str:
    start = f"toDateTime('{day['date']}', 'UTC')"
    condition = f"{upgrade.shard} = {day['shard']} AND {time} >= {start} AND {time} < {start} + INTERVAL 1 DAY"
    return f"""
SELECT {", ".join(values)} FROM (SELECT * FROM {upgrade.all_rows(table)} WHERE {condition}) AS r
LEFT JOIN (SELECT tenant AS owner, service_name, only_environment FROM ({_ENVIRONMENTS.format(day=start)})) AS e
    ON tenant = owner AND service = service_name
"""
