"""Gives the records of alerting what earlier releases did not store, so that nothing is announced again.

The records are JSON that ClickHouse cannot always parse, because it may contain NaN. None of these kinds is encrypted.
"""

# ruff: noqa: S608 - only constants and quoted values are inserted into statements

import json
from collections import defaultdict
from collections.abc import Mapping
from typing import Any

from spanhouse_storage.migrations.upgrade import Upgrade
from spanhouse_storage.rows import select_rows
from spanhouse_storage.sql import literal

type _Record = dict[str, Any]

_TABLES = ("alert_changes", "alert_acts")
_SEVERITIES = ("info", "warning", "error", "critical")
_CURRENT = """
SELECT * EXCEPT retired FROM (SELECT * FROM alert_changes UNION ALL SELECT * FROM alert_acts)
WHERE kind = {kind:String} AND retired = toDateTime(3900000000, 'UTC')
    AND (is_confirmed OR batch IN (SELECT claim FROM leases WHERE name = 'alerting'))
ORDER BY version DESC, batch DESC LIMIT 1 BY tenant, key
"""


async def complete_incidents(upgrade: Upgrade) -> None:
    """Add `noticed_at`, which came with release 0.6.0. What an earlier one has announced together, stays together."""
    start = """extract(body, '"started_at":([0-9]+)')"""
    members = f"""concat('"is_arranged":true,"noticed_at":', {start})"""
    await _set_members(upgrade, "incident", ("noticed_at", "is_arranged"), members)


async def complete_groups(upgrade: Upgrade) -> None:
    """Add what a group has last reported: the highest severity of its alerts, and presumably the present cause."""
    incidents = {(row["tenant"], row["key"]): record for row, record in await read_current(upgrade, "incident")}
    alerts: defaultdict[tuple[str, str], list[_Record]] = defaultdict(list)
    for row, announcement in await read_current(upgrade, "announcement"):
        for group_id in announcement["announced"]:
            alerts[row["tenant"], group_id].append(announcement["alert"])

    members = {"": ""}
    for row, group in await read_current(upgrade, "notification_group"):
        if not group.get("severity") and (announced := alerts.get((row["tenant"], row["key"]))):
            incident_ids = {alert["incident"] for alert in announced}
            incident = incidents.get((row["tenant"], incident_ids.pop()), {}) if len(incident_ids) == 1 else {}
            members[f"{row['tenant']}/{row['key']}"] = _describe_report(announced, incident.get("cause"))
    keys, texts = (", ".join(map(literal, values)) for values in (members, members.values()))
    members_sql = f"transform(concat(tenant, '/', key), [{keys}], [{texts}], {literal(_describe_report([], None))})"
    await _set_members(upgrade, "notification_group", ("severity", "cause_node", "is_cause_firm"), members_sql)


def _describe_report(alerts: list[_Record], cause: _Record | None) -> str:
    members = {
        "severity": max((alert["severity"] for alert in alerts), key=_SEVERITIES.index, default="info"),
        "cause_node": cause["node"] if cause else "",
        "is_cause_firm": cause is not None
        and cause["verdict"] == "likely"
        and cause.get("basis", "alerts") != "alerts",
    }
    return encode(members)[1:-1]


async def read_current(upgrade: Upgrade, kind: str) -> list[tuple[dict[str, Any], _Record]]:
    """Return the row and the content of the current version of each record."""
    for table in (*_TABLES, "leases"):
        await upgrade.wait_for_replicas(table)
    rows = await select_rows(upgrade.pool, _CURRENT, {"kind": kind}, may_be_large=True)
    return [(row, json.loads(row["body"])) for row in rows]


async def _set_members(upgrade: Upgrade, kind: str, names: tuple[str, ...], members: str) -> None:
    """Replace some members in all versions in which the first of them is missing or null. members: SQL for JSON."""
    condition = f"""kind = '{kind}' AND NOT match(body, ',"{names[0]}":["0-9]')"""
    others = f"""replaceRegexpAll(body, ',"({"|".join(names)})":(null|true|false|"")|}}$', '')"""
    for table in _TABLES:
        if await upgrade.rows(f"SELECT 1 FROM {table} WHERE {condition} LIMIT 1"):
            await upgrade.mutate(table, f"UPDATE body = concat({others}, ',', {members}, '}}') WHERE {condition}")


def encode(record: Mapping[str, Any]) -> str:
    return json.dumps(record, separators=(",", ":"))
