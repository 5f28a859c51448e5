"""The endpoints for queues."""

from spanhouse_access.roles import Action

from spanhouse_query.http_api.endpoint import Endpoint
from spanhouse_query.queues.queues import get_queue, list_queues

ENDPOINTS = [
    Endpoint(
        "GET /queues", list_queues, "Queues with their wait time and backlog, those that are behind first", Action.READ
    ),
    Endpoint("GET /queues/{name:path}", get_queue, "Messages of one queue over time", Action.READ),
]
