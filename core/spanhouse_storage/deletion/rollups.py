"""Deletion of metrics and rollups. A row goes only if all data that it counts is selected."""

from typing import NamedTuple

from spanhouse_storage.deletion.mutations import Mutations
from spanhouse_storage.deletion.references import remove_exemplars
from spanhouse_storage.deletion.selection import NOTHING, Selection
from spanhouse_storage.semantics.client_addresses import FLOOD_METRIC
from spanhouse_storage.semantics.service_names import SERIES_WITH_SERVICES
from spanhouse_storage.tables import DELETIONS, Deletion


class _Names(NamedTuple):
    """SQL for the names in a row. services: all that it concerns. For the others, see `Selection.names`."""

    services: str = "[service]"
    service_name: str = "NULL"
    operation_name: str = "NULL"
    request_name: str = "''"
    other_names: str = "[service]"

    @property
    def key(self) -> str:
        return ", ".join(sql for sql in self if sql not in ("NULL", "''"))


_CLIENT = "concat(client, workload_client)"
_EDGES = _Names(
    f"[if(client_type = 'service', {_CLIENT}, ''), if(server_type = 'service', server, '')]",
    other_names=f"[{_CLIENT}, server, environment]",
)
_SPANS = _Names(
    service_name="service",
    operation_name="operation",
    request_name="request",
    other_names="[service, environment, request, workload]",
)
_JOB = "substring(family, position(family, ':') + 1)"
_NAMES = {
    **dict.fromkeys(("red_1m", "red_1h", "red_1d"), _SPANS),
    **dict.fromkeys(("service_edges_1m", "service_edges_1h", "service_edges_1d"), _EDGES),
    "database_names": _Names("['']", other_names="[name]"),
    "service_addresses": _Names("[client, service]", other_names="[address, client, service]"),
    "service_claims": _Names("[name, concat(namespace, '/', name)]", other_names="[name, namespace]"),
    "metric_identities": _Names(f"[{_JOB}, splitByChar('/', {_JOB})[-1]]", other_names=f"[{_JOB}]"),
    "log_counts_1m": _Names(),
    "rejects": _Names(service_name="service", operation_name="name"),
}
_IS_FLOOD = f"metric = '{FLOOD_METRIC}'"
# The series of a flood belong to the flooded service, although Spanhouse has written them.
_SERIES = f"(SELECT * REPLACE (if({_IS_FLOOD}, attributes['service'], service) AS service) FROM {SERIES_WITH_SERVICES})"


async def count_series(mutations: Mutations) -> dict[str, int]:
    """Return the number of selected metric series for each service that has some."""
    columns = "service, uniqExact(metric, series) AS total"
    sql = f"SELECT {columns} FROM {_SERIES} WHERE {_series_condition(mutations.selection)} GROUP BY service"
    return {row["service"]: row["total"] for row in await mutations.select(sql)}


async def count_operations(mutations: Mutations) -> int:
    """Return the number of operations that lose their rollups."""
    condition = _condition(mutations.selection, _NAMES["red_1d"])
    return await mutations.count("red_1d", condition, "uniqExact(service, operation)")


async def delete_series(mutations: Mutations) -> None:
    """Delete the selected series. `metric_series` comes last, because it leads to the others."""
    if await count_series(mutations):
        series = f"SELECT metric, series FROM {_SERIES} WHERE {_series_condition(mutations.selection)}"
        for table in (*DELETIONS[Deletion.POINTS], *DELETIONS[Deletion.SERIES]):
            await mutations.delete(table, f"(metric, series) IN ({series})", "metric, series")


async def delete_exemplars(mutations: Mutations) -> None:
    """Remove the exemplars whose own attributes are selected."""
    if mutations.selection.exemplars != NOTHING:
        await remove_exemplars(mutations, mutations.selection.exemplars, ("ts", "trace_id", "span_id", "attributes"))


async def delete_names(mutations: Mutations) -> None:
    for table in DELETIONS[Deletion.NAMES]:
        names = _NAMES[table]
        if (condition := _condition(mutations.selection, names)) == NOTHING:
            continue
        if names is _EDGES:  # queries refuse a version with fewer edges than it has announced
            await mutations.update(table, "announced = 0", condition, "version")
        await mutations.delete(table, condition, names.key)


async def delete_shortcuts(mutations: Mutations) -> None:
    if mutations.selection.spans != NOTHING:
        for table in DELETIONS[Deletion.SHORTCUTS]:
            await mutations.delete(table, "true", "tenant")


def _series_condition(selection: Selection) -> str:
    if selection.is_everything:
        return "true"
    if selection.service:
        return "service = {service:String}"
    return f"({selection.series} OR {_IS_FLOOD} AND ({selection.addresses}))"


def _condition(selection: Selection, names: _Names) -> str:
    if selection.service:
        return f"has({names.services}, {{service:String}})"
    condition = selection.names
    for name, sql in names._asdict().items():
        condition = condition.replace(name, sql)
    return condition
