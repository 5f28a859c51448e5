"""The endpoint for the topology."""

from spanhouse_access.roles import Action

from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.service_map.drawing import MEDIA_TYPES
from spanhouse_query.topology.reports import topology

ENDPOINTS = [
    Endpoint(
        "GET /topology",
        topology,
        "Location and health of all peers, and the calls between them",
        Action.READ,
        media_types=MEDIA_TYPES,
        signals=("traces", "metrics"),
    ),
]
