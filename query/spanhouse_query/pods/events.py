"""The warning events of Kubernetes about a service, which are stored as log records."""

from collections.abc import Sequence

from pydantic import Field
from spanhouse_storage.semantics.service_names import UNKNOWN_SERVICE

from spanhouse_query.filters.log_filter import LOGS_IN_RANGE
from spanhouse_query.http_api.answers import Answer, Time
from spanhouse_query.pods.pods import Pod
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import SENDERS_OF_RANGE, TimeRange, range_parameters

_WARN = 13
_PODS = "{pods:Array(String)}"
# The receiver `k8s_events` names the object in the resource. `k8sobjects` names it in the record, and has no service.
_SENDERS = f"""(
    SELECT DISTINCT
        id AS resource_id, service::String AS owner, attributes['k8s.namespace.name'] AS namespace,
        attributes['k8s.object.kind'] AS sender_kind, attributes['k8s.object.name'] AS sender_name
    FROM log_resources
    WHERE {SENDERS_OF_RANGE} AND namespace != '' AND attributes['k8s.container.name'] = ''
        AND (owner IN ({{service:String}}, '{UNKNOWN_SERVICE}') OR concat(namespace, '/', sender_name) IN {_PODS})
)"""
# This costs a tenth of the search for warnings, which is expensive to plan.
_HAS_KUBERNETES_SQL = f"""
SELECT 1 FROM log_resources WHERE {SENDERS_OF_RANGE} AND attributes['k8s.namespace.name'] != '' LIMIT 1
"""
_WARNINGS_SQL = f"""
SELECT
    namespace,
    if(sender_name = '', record_kind, sender_kind) AS kind,
    if(sender_name = '', record_name, sender_name) AS name,
    reason,
    argMax(body, ts) AS message,
    toUnixTimestamp64Milli(max(ts)) AS time
FROM
(
    SELECT
        ts, body, resource_id, attributes['k8s.event.reason'] AS reason,
        attributes['k8s.object.kind'] AS record_kind, attributes['k8s.object.name'] AS record_name
    FROM logs
    WHERE {LOGS_IN_RANGE} AND service IN (SELECT owner FROM {_SENDERS})
        AND resource_id IN (SELECT resource_id FROM {_SENDERS}) AND severity >= {_WARN} AND reason != ''
) AS records
JOIN {_SENDERS} AS senders USING resource_id
WHERE owner = {{service:String}} OR (kind = 'Pod' AND concat(namespace, '/', name) IN {_PODS})
GROUP BY namespace, kind, name, reason
ORDER BY time DESC, name, reason
LIMIT {{limit:UInt32}}
"""


class WarningEvent(Answer):
    """The latest warning with one reason about one object."""

    namespace: str = Field(description="Kubernetes namespace.")
    kind: str = Field(description="Kind of the object, such as Pod.")
    name: str = Field(description="Name of the object.")
    reason: str = Field(description="The event's reason, such as BackOff.")
    message: str = Field(description="The event's text.")
    time: Time = Field(description="When it last occurred.")


async def read_warnings(
    reader: Reader, time_range: TimeRange, service: str, pods: Sequence[Pod], limit: int
) -> list[WarningEvent]:
    """Return the latest warnings about a service or its pods."""
    if not await reader.rows(_HAS_KUBERNETES_SQL, range_parameters(time_range)):
        return []
    rows = await reader.rows(
        _WARNINGS_SQL,
        range_parameters(time_range),
        service=service,
        pods=[f"{pod.namespace}/{pod.name}" for pod in pods],
        limit=limit,
    )
    return [WarningEvent(**row) for row in rows]
