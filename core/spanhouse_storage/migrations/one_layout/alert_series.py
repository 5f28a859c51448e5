"""Lets each built-in alert that could not name its environment stand for the series that now can.

Say that release 0.4.0 has fired `ServiceFailing{service="pay"}`. The rule now returns `environment="production"` too,
which would be another alert. So the `coverage` of the alert gets a series for each environment of `pay`. These series
also have the name of the request, and the workload instead of its sidecar.
"""

# ruff: noqa: S608 - only constants are inserted into statements

from collections.abc import Iterator, Mapping
from typing import Any

from spanhouse_storage.migrations.one_layout.alerting_records import encode, read_current
from spanhouse_storage.migrations.upgrade import Upgrade
from spanhouse_storage.rows import ColumnTypes, insert_rows
from spanhouse_storage.semantics.span_columns import ENVIRONMENT_SQL

type _Labels = Mapping[str, str]
type _ByService = Mapping[tuple[str, str], Any]
"""Values by tenant and service."""

_NODE_LABELS = ("service", "client", "server")
_ENVIRONMENTS = f"""
SELECT tenant, service, groupUniqArray({ENVIRONMENT_SQL}::String) AS value FROM resources WHERE NOT only_metrics
GROUP BY tenant, service
"""
_WORKLOADS = "SELECT tenant, service, max(workload) AS value FROM red_1d WHERE workload != '' GROUP BY tenant, service"


async def cover_series(upgrade: Upgrade) -> None:
    alerts = [(row, alert) for row, alert in await read_current(upgrade, "alert") if _is_old(alert)]
    if not alerts:
        return
    environments, workloads = (
        await _read_by_service(upgrade, _ENVIRONMENTS),
        await _read_by_service(upgrade, _WORKLOADS),
    )
    rows = []
    for row, alert in alerts:
        # Releases 0.5.0 and 0.6.0 have added series to a coverage until its time `closes_at`.
        coverage = alert.get("coverage") or {"series": [], "closes_at": None}
        series = [labels for labels in coverage["series"] if labels.get("environment") != "(unknown)"]
        if coverage["closes_at"] is None:
            candidates = _list_series(row["tenant"], alert["labels"], environments, workloads)
            series += [labels for labels in candidates if labels not in (alert["labels"], *series)]
        alert["coverage"] = {"series": series} if series else None
        rows.append({**row, "body": encode(alert), "version": row["version"] + 1})
    types: ColumnTypes = {"batch": "UInt64", "epoch": "UInt64", "is_confirmed": "Bool"}
    await insert_rows(upgrade.pool, "alert_changes", rows, types)
    await upgrade.wait_for_replicas("alert_changes")


def _is_old(alert: Mapping[str, Any]) -> bool:
    is_current = "coverage" in alert and "closes_at" not in (alert["coverage"] or {})
    return not is_current and alert["group"].startswith("builtin;services") and "environment" not in alert["labels"]


async def _read_by_service(upgrade: Upgrade, sql: str) -> _ByService:
    return {(row["tenant"], row["service"]): row["value"] for row in await upgrade.rows(sql)}


def _list_series(tenant: str, labels: _Labels, environments: _ByService, workloads: _ByService) -> Iterator[_Labels]:
    nodes = {name: labels[name] for name in _NODE_LABELS if name in labels}
    renamed = {name: workloads.get((tenant, node), node) for name, node in nodes.items()}
    request = {"request": labels["span_name"]} if "span_name" in labels else {}
    common = {**request, **labels, **renamed}
    yield common
    names = {name for node in (*nodes.values(), *renamed.values()) for name in environments.get((tenant, node), ())}
    yield from ({**common, "environment": name} for name in sorted(names) if name)
