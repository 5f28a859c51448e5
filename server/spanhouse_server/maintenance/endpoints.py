"""The endpoints for tasks on the stored data. Their handlers get a `Maintenance` first."""

from spanhouse_query.http_api.endpoint import Endpoint

from spanhouse_server.maintenance import backup, verification
from spanhouse_server.maintenance.deletion import http_api as deletion

ENDPOINTS: list[Endpoint] = [*backup.ENDPOINTS, *deletion.ENDPOINTS, *verification.ENDPOINTS]
