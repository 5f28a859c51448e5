"""The API requests with which the web UI first loads each page, for healthy services and the default time range.

Requests to alerting and for the state of the process are left out, and so are the pages that need no others.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any
from urllib.parse import quote, urlencode


def page_requests(
    services: Sequence[str], trace_id: str, database: str, queue: str, error_ids: Sequence[str] = ()
) -> dict[str, list[str]]:
    """Return the URLs that each page requests, by its title.

    The arguments are stored names and ids. The pages of one service and of one error show the first one.
    """
    service = services[0]
    service_path = f"services/{quote(service, safe='')}"
    service_list = [_last_hour("services", steps="data", compare="true", trends="true"), _last_hour("queues")]
    measures = ["count", "error_ratio", *(f"p{rank}(duration)" for rank in (50, 75, 90, 95, 99))]
    by_instance = {"service": service, "spans": "entry", "group_by": "resource.service.instance.id"}
    pages = {
        "Overview": [
            *service_list,
            _last_hour("service-map/incoming", steps="data"),
            _last_hour("service-map"),
            _last_hour("releases"),
            _url("checks", limit=1),
            _url("nodes", full_within="7d", limit=3),
        ],
        "Services": [
            *service_list,
            _last_hour("latency", group_by="service", services=sorted(services[:8]), spans="entry"),
        ],
        "Service": [
            _last_hour(f"{service_path}/operations", compare="true"),
            _last_hour("queues"),
            _url(f"{service_path}/health"),
            _last_hour("releases", services=service),
            _last_hour("latency", service=service),
            _url("latency", **{"from": "now-7200s"}, to="now-3600s", service=service),
            _last_hour("latency/heatmap", service=service, scale=1, exemplars="false", spans="entry"),
            _last_hour("errors", service=service, state="open", limit=3),
        ],
        # Zones, versions and each runtime metric add a request if the service has them.
        "Instances": [
            _last_hour("attributes", service=service, limit=1000),
            _last_hour("releases", services=service),
            _last_hour("analyze", **by_instance, measure=measures, limit=1000),
            _last_hour("latency", **by_instance, q=f'service = "{service}"', limit=8),
            _last_hour("metrics", service=service, limit=1000),
            _last_hour(f"{service_path}/pods"),
        ],
        "Map": [_last_hour("service-map"), _last_hour("service-map/slowdowns"), _last_hour("latency", percentiles=95)],
        "Traces": [
            _last_hour("traces", sort="recent", limit=50, entry="true"),
            _last_hour("latency/heatmap", scale=1, exemplars="false", spans="entry"),
            _last_hour("attributes", signal="spans", limit=500),
            *(_last_hour("analyze", group_by=name, limit=100) for name in ("status", "service", "operation")),
        ],
        "Trace": [
            _url(f"traces/{trace_id}", view="columns"),
            _url(f"traces/{trace_id}/analysis"),
            _url(f"traces/{trace_id}/retention"),
            _url(f"traces/{trace_id}/logs", limit=5000),
            _last_hour("traces", to="now", q=f'trace_id = "{trace_id}"', limit=1),
        ],
        "Logs": [
            _last_hour("logs", sort="recent", limit=100, answer_after="1s"),
            _last_hour("logs/counts"),
            _last_hour("logs/counts", group_by="service", limit=100),
            _last_hour("attributes", signal="logs", limit=500),
        ],
        "Errors": [_last_hour("errors", state="open", limit=200, causes="true")],
        "Explain": [_url("explain", onset="auto"), _last_hour("latency", to="now", percentiles=95)],
        "Insights": [_url("insights/overview", at="now")],
        "Databases": [_last_hour("databases"), _last_hour("repeated-steps")],
        "Database": [
            _last_hour(f"databases/{quote(database, safe='')}"),
            _last_hour("statements", database=database, compare="true"),
        ],
        "Queues": [_last_hour("queues")],
        "Queue": [_last_hour(f"queues/{quote(queue, safe='')}")],
        "Dashboards": [_url("dashboards")],
        "Checks": [_url("checks", limit=10_000)],
        "Hosts": [_url("fleet", level="region")],
        "Metrics": [_last_hour("metrics", limit=1000)],
    }
    if error_ids:
        pages["Errors"].append(_url("errors/first", ids=sorted(error_ids)))
        pages["Error"] = [_last_hour(f"errors/{error_ids[0]}")]
    return pages


def _last_hour(path: str, **parameters: Any) -> str:
    return _url(path, **{"from": "now-1h"}, **parameters)


def _url(path: str, **parameters: Any) -> str:
    return f"/api/v1/{path}?{urlencode(parameters, doseq=True)}"
