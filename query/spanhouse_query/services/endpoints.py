"""The endpoints for services, their latency and their versions."""

from functools import partial

from spanhouse_access.roles import Action

from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.services.environments import environments
from spanhouse_query.services.heatmap import heatmap
from spanhouse_query.services.latency import latency
from spanhouse_query.services.releases import releases
from spanhouse_query.services.services import operations, services
from spanhouse_query.services.versions import versions

_read = partial(Endpoint, permission=Action.READ, signals=("traces",))

ENDPOINTS = [
    _read("GET /services", services, "Services with requests, errors and latency"),
    _read(
        "GET /services/{service:path}/operations",
        operations,
        "Operations of a service with requests, errors and latency",
        error_statuses=(),
    ),
    _read(
        "GET /environments",
        environments,
        "Environments and teams of the services",
        signals=("traces", "logs", "metrics"),
    ),
    _read("GET /latency", latency, "Latency percentiles over time"),
    _read("GET /latency/heatmap", heatmap, "Latency heat map: numbers of spans by duration and time"),
    _read("GET /releases", releases, "Times at which services changed their version", signals=("traces", "metrics")),
    _read(
        "GET /services/{service:path}/versions",
        versions,
        "Versions of a service with requests, errors and latency",
        narrowing_hint="narrow the time range (from, to)",
        error_statuses=(),
    ),
]
