"""Converts the saved views of release 0.1.0, and the state of heartbeats of release 0.3.0."""

import json
from collections.abc import Mapping
from typing import Any
from urllib.parse import parse_qsl, quote, urlencode, urlsplit

from spanhouse_storage.migrations.upgrade import Upgrade
from spanhouse_storage.rows import insert_rows, select_rows

_DOCUMENTS = "SELECT * FROM documents FINAL WHERE kind IN ('view', 'heartbeat summary')"
_SERVICE_FILTERS = {"search", "team", "mark", "sort-services", "service"}
_OPERATION_FILTERS = {"search", "mark", "sort-operations"}
_CHANGES = {"Error change": "Errors", "p95 change": "p95"}
_TITLES = {"sort-services": {**_CHANGES, "Requests": "Rate"}, "sort-operations": {**_CHANGES, "Spans": "Rate"}}
"""The present titles of columns, by the parameter that names the order of their table."""
_NO_SCHEDULE = {"expression": "", "period": 0, "time_zone": "UTC", "grace": 0, "alert_after_failures": 1}


async def convert_documents(upgrade: Upgrade) -> None:
    await upgrade.wait_for_replicas("documents")
    stored = await select_rows(upgrade.pool, _DOCUMENTS, may_be_large=True)
    if changed := [converted for row in stored if (converted := convert_document(row)) != row]:
        await insert_rows(upgrade.pool, "documents", changed, {"revision": "UInt64", "updated": "UInt64"})
        await upgrade.wait_for_replicas("documents")


def convert_document(row: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return a row of `documents` as it is, or else its next revision. Backups of settings need this too."""
    convert = {"view": _convert_view, "heartbeat summary": _convert_jobs}.get(row["kind"])
    if convert is None or not row["content"]:
        return row
    content = json.loads(row["content"])
    converted = convert(content)
    return row if converted == content else {**row, "revision": row["revision"] + 1, "content": json.dumps(converted)}


def _convert_view(view: dict[str, Any]) -> dict[str, Any]:
    url = urlsplit(view["url"])
    former = parse_qsl(url.query)
    path, changes = _find_page(url.path, dict(former))
    parameters = [(name, _convert_title(name, value)) for name, value in former if name not in changes]
    parameters += [(name, value) for name, value in changes.items() if value]
    if (path, parameters) == (url.path, former):
        return view
    return {**view, "url": url._replace(path=path, query=urlencode(parameters)).geturl()}


def _find_page(path: str, parameters: Mapping[str, str]) -> tuple[str, dict[str, str]]:
    """Return the present path of a page, and the parameters that change. An empty one is removed."""
    view, incident = parameters.get("view", ""), parameters.get("incident", "none")
    if path == "/" and _SERVICE_FILTERS & parameters.keys():
        return "/services", {}
    if path.startswith("/services/") and not view and _OPERATION_FILTERS & parameters.keys():
        return path, {"view": "operations"}
    if path != "/alerts":
        return path, {}
    if view == "rules":
        return "/rules", {"view": ""}
    if incident != "none" and not view:
        return f"/incidents/{quote(incident, safe='')}", {"incident": ""}
    return "/incidents", {"incident": "", "view": "notifications" if view == "messages" else view}


def _convert_title(parameter: str, value: str) -> str:
    title, *reversal = value.partition("!")
    return "".join([_TITLES.get(parameter, {}).get(title, title), *reversal])


def _convert_jobs(summary: dict[str, Any]) -> dict[str, Any]:
    """Give each job a state. Its schedule is in a file that the migration does not have."""
    states = {
        name: [{"schedule": _NO_SCHEDULE, "watched_since": since, "scheduled_since": since}, {}, reports]
        for name, (since, reports) in summary.get("jobs", {}).items()
    }
    return {"until": summary["until"], "states": states | summary.get("states", {})}
