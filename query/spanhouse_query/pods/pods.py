"""The pods of a service, from the metrics of the Collector's receivers `k8s_cluster` and `kubeletstats`."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from typing import Any, Literal, NamedTuple

from anyio import to_thread
from pydantic import Field
from spanhouse_runtime.units import HOUR_NS, MILLISECOND_NS, MINUTE_MS
from spanhouse_storage.semantics.service_names import needs_namespace_sql, service_sql

from spanhouse_query.http_api.answers import Answer, Time
from spanhouse_query.metrics.refusals import note_refusals
from spanhouse_query.store_access.ownership import ENVIRONMENT_SQL
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import SENDERS_OF_RANGE, SPANS_IN_RANGE, TimeRange, range_parameters

type State = Literal["failed", "not_ready", "pending", "unknown", "running", "ready", "succeeded", "gone"]

_PHASES: Mapping[float | None, State] = {1: "pending", 2: "running", 3: "succeeded", 4: "failed"}
_PHASE, _READY, _RESTARTS = "k8s.pod.phase", "k8s.container.ready", "k8s.container.restarts"
_REASON = "k8s.container.status.reason"
_NODE_READY = "k8s.node.condition_ready"
_USAGE = {
    "cpu": "container.cpu.usage",
    "cpu_limit": "k8s.container.cpu_limit",
    "memory": "container.memory.working_set",
    "memory_limit": "k8s.container.memory_limit",
}
_METRICS = [_PHASE, _READY, _RESTARTS, _REASON, *_USAGE.values()]
_STALENESS = 2 * MINUTE_MS
_BATCH_SIZE = 5000

# One resource is enough to assign a pod, because its program may have another name than its workload.
_RESOURCES_SQL = f"""
SELECT
    attributes['k8s.cluster.name'] AS cluster,
    attributes['k8s.namespace.name'] AS namespace,
    attributes['k8s.pod.name'] AS name,
    groupUniqArray((
        id, attributes['k8s.pod.uid'], attributes['k8s.container.name'], attributes['k8s.node.name'],
        attributes['k8s.container.status.last_terminated_reason'], {ENVIRONMENT_SQL}
    )) AS resources
FROM resources
WHERE {SENDERS_OF_RANGE} AND name != ''
GROUP BY cluster, namespace, name
HAVING max({service_sql(needs_namespace_sql(SENDERS_OF_RANGE))} = {{service:String}})
"""
_NODES_SQL = f"""
SELECT DISTINCT id, attributes['k8s.cluster.name'] AS cluster, attributes['k8s.node.name'] AS node
FROM resources
WHERE {SENDERS_OF_RANGE} AND node != '' AND attributes['k8s.pod.name'] = ''
"""
_SERIES = f"""
SELECT DISTINCT series, resource_id, attributes['{_REASON}'] AS reason FROM metric_series
WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}} AND resource_id IN {{resources:Array(UInt64)}}
"""
_READINGS_SQL = f"""
SELECT resource_id, metric::String AS name, reason, last, lowest, at
FROM
(
    SELECT metric, series, argMax(value, ts) AS last, min(value) AS lowest, toUnixTimestamp64Milli(max(ts)) AS at
    FROM metric_numbers
    WHERE {SPANS_IN_RANGE} AND metric IN {{metrics:Array(String)}} AND isFinite(value)
        AND series IN (SELECT series FROM ({_SERIES}))
    GROUP BY metric, series
) AS points
JOIN ({_SERIES}) AS owners USING series
"""


class Container(Answer):
    """The last state of a container. What is not reported is null."""

    name: str = Field(description="Name of the container.")
    reason: str | None = Field(description="Why it is not running, such as CrashLoopBackOff.")
    restarts: int | None = Field(description="Since the pod was created.")
    recent_restarts: int | None = Field(description="In the time range.")
    last_termination: str | None = Field(description="Why it last ended, such as OOMKilled, however long ago.")
    cpu: float | None = Field(description="Cores in use.")
    cpu_limit: float | None = Field(description="Cores that it may use.")
    memory: float | None = Field(description="Bytes of the working set.")
    memory_limit: float | None = Field(description="Bytes that it may use.")


class Pod(Answer):
    """A pod at the end of the time range."""

    name: str = Field(description="Name of the pod.")
    namespace: str = Field(description="Kubernetes namespace.")
    cluster: str = Field(description="Name of its cluster.")
    uid: str = Field(description="Tells apart pods of one name, as in a StatefulSet. Empty if it is not reported.")
    node: str = Field(description="Name of the node on which it runs.")
    state: State = Field(
        description="running: the readiness of its containers is not reported. gone: it is no longer reported, but "
        "other pods are. unknown: its phase is unknown or not reported, or its node is not ready."
    )
    last_seen: Time = Field(description="When it was last reported.")
    containers: list[Container] = Field(description="The state of each container.")


class _Node(NamedTuple):
    cluster: str
    name: str


class _Resource(NamedTuple):
    id: int
    uid: str
    container: str
    node: str
    last_termination: str
    environment: str


class _Reading(NamedTuple):
    """A series in the time range. Each restart of a container begins new ones."""

    at: int
    metric: str
    last: float
    lowest: float
    reason: str
    resource: _Resource


async def read_pods(reader: Reader, time_range: TimeRange, service: str) -> list[Pod]:
    """Return the pods that have metrics in a time range. One that names no environment may belong to any."""
    since = {"from": time_range.start // HOUR_NS * HOUR_NS}
    rows = await reader.unfiltered.cached_rows(
        ["resources", "service_claims"], _RESOURCES_SQL, service=service, **since
    )
    rows = [pod for row in rows for pod in _split_by_uid(row) if reader.shows(_list_environments(pod))]
    ids = sorted({resource.id for row in rows for resource in row["resources"]})
    series = await _read_series(reader, time_range, _METRICS, ids)
    end = min(time_range.end, reader.now) // MILLISECOND_NS
    unready_nodes = await _read_unready_nodes(reader, end) if series else set()
    await note_refusals(reader, _METRICS, time_range.start // MILLISECOND_NS, end)
    return await to_thread.run_sync(_describe_pods, rows, series, unready_nodes, end - _STALENESS)


async def _read_series(
    reader: Reader, time_range: TimeRange, metrics: Sequence[str], ids: Sequence[int]
) -> list[dict[str, Any]]:
    parameters = {**range_parameters(time_range), "metrics": metrics}
    series = []
    for first in range(0, len(ids), _BATCH_SIZE):
        series += await reader.rows(_READINGS_SQL, parameters, resources=ids[first : first + _BATCH_SIZE])
    return series


async def _read_unready_nodes(reader: Reader, at: int) -> set[_Node]:
    """Return the nodes that are not ready at a time in milliseconds."""
    time_range = TimeRange((at - _STALENESS) * MILLISECOND_NS, at * MILLISECOND_NS)
    rows = await reader.cached_rows(["resources"], _NODES_SQL, **{"from": time_range.start // HOUR_NS * HOUR_NS})
    nodes = {row["id"]: _Node(row["cluster"], row["node"]) for row in rows}
    series = await _read_series(reader, time_range, [_NODE_READY], sorted(nodes))
    readiness = {nodes[item["resource_id"]]: item["last"] for item in sorted(series, key=lambda item: item["at"])}
    return {node for node, value in readiness.items() if value < 1}


def _split_by_uid(row: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield the pods of one name. A resource without a uid, as spans often have, belongs to each."""
    resources = [_Resource(*resource) for resource in row["resources"]]
    for uid in sorted({resource.uid for resource in resources} - {""}) or [""]:
        yield {**row, "uid": uid, "resources": [resource for resource in resources if resource.uid in (uid, "")]}


def _list_environments(row: Mapping[str, Any]) -> set[str]:
    return {resource.environment for resource in row["resources"]}


def _describe_pods(
    rows: Sequence[dict[str, Any]], series: Sequence[dict[str, Any]], unready_nodes: Set[_Node], current_from: int
) -> list[Pod]:
    by_resource = defaultdict(list)
    for item in series:
        by_resource[item["resource_id"]].append(item)
    has_phases = any(item["name"] == _PHASE and item["at"] >= current_from for item in series)
    pods = []
    for row in rows:
        readings = sorted(
            _Reading(item["at"], item["name"], item["last"], item["lowest"], item["reason"], resource)
            for resource in row["resources"]
            for item in by_resource[resource.id]
        )
        if readings:
            pods.append(_describe_pod(row, readings, unready_nodes, current_from, has_phases=has_phases))
    return pods


def _describe_pod(
    row: Mapping[str, Any],
    readings: Sequence[_Reading],
    unready_nodes: Set[_Node],
    current_from: int,
    *,
    has_phases: bool,
) -> Pod:
    """Describe a pod from its readings, the oldest first. has_phases: whether any pod has a current phase."""
    current = {(item.resource.container, item.metric): item.last for item in readings if item.at >= current_from}
    state = _PHASES.get(current.get(("", _PHASE)), "unknown")
    readiness = [value for (_, metric), value in current.items() if metric == _READY]
    node = next((item.resource.node for item in reversed(readings) if item.resource.node), "")
    if state == "running" and _Node(row["cluster"], node) in unready_nodes:
        state, current = "unknown", {}  # Kubernetes repeats the last status that it got from the node
    elif state == "running" and readiness:
        state = "ready" if all(readiness) else "not_ready"
    elif has_phases and not current:
        state = "gone"
    names = sorted({item.resource.container for item in readings} - {""})
    return Pod(
        name=row["name"],
        namespace=row["namespace"],
        cluster=row["cluster"],
        uid=row["uid"],
        node=node,
        state=state,
        last_seen=readings[-1].at,
        containers=[_describe_container(name, readings, current) for name in names],
    )


def _describe_container(name: str, of_pod: Sequence[_Reading], current: Mapping[tuple[str, str], float]) -> Container:
    readings = [item for item in of_pod if item.resource.container == name]
    usage = {field: current.get((name, metric)) for field, metric in _USAGE.items()}
    counts = [item for item in readings if item.metric == _RESTARTS]
    if not counts:
        return Container(name=name, reason=None, restarts=None, recent_restarts=None, last_termination=None, **usage)
    latest = counts[-1]
    # A reason that no longer applies may just be left out, so only those of the latest report count.
    reasons = (item.reason for item in readings if item.reason and item.last and item.at >= latest.at)
    return Container(
        name=name,
        reason=next(reasons, None) if (name, _RESTARTS) in current else None,
        restarts=round(latest.last),
        recent_restarts=round(latest.last - min(item.lowest for item in counts)),
        last_termination=latest.resource.last_termination or None,
        **usage,
    )
