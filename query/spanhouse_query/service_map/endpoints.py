"""The endpoints of the service map."""

from functools import partial

from spanhouse_access.roles import Action

from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.service_map.diff import service_map_diff
from spanhouse_query.service_map.drawing import MEDIA_TYPES
from spanhouse_query.service_map.edge_operations import edge_operations
from spanhouse_query.service_map.edge_series import edge
from spanhouse_query.service_map.incoming import incoming_requests
from spanhouse_query.service_map.service_map import service_map
from spanhouse_query.service_map.slowdowns import slowdowns

_read = partial(Endpoint, permission=Action.READ, signals=("traces",))

ENDPOINTS = [
    _read(
        "GET /service-map",
        service_map,
        "Which service calls which, how often and how fast",
        media_types=MEDIA_TYPES,
        error_statuses=(404,),
        narrowing_hint="narrow the time range (from, to), or leave out q and group_by, which the rollup cannot answer",
    ),
    _read("GET /service-map/diff", service_map_diff, "What is new, gone and changed between two windows of time"),
    _read("GET /service-map/incoming", incoming_requests, "The requests that enter the system"),
    _read("GET /service-map/slowdowns", slowdowns, "Which nodes and edges are failing or slower than usual"),
    _read(
        "GET /service-map/operations",
        edge_operations,
        "The operations of a service that one caller uses",
        error_statuses=(404,),
    ),
    _read("GET /edges/{client:path}/{server:path}", edge, "Calls from one node to another over time"),
]
