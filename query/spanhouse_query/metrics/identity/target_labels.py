"""The Prometheus labels `job` and `instance`, derived from the attributes of an OpenTelemetry resource."""

from collections.abc import Mapping

from spanhouse_storage.semantics.conventions import FAAS_INSTANCE

from spanhouse_query.store_access.check_spans import AGENT_SERVICE
from spanhouse_query.store_access.reader import Reader

JOB = """if(attributes['service.name'] = '', '', if(attributes['service.namespace'] = '', attributes['service.name'],
    concat(attributes['service.namespace'], '/', attributes['service.name'])))"""
INSTANCE = "attributes['service.instance.id']"
AGENT_JOB = AGENT_SERVICE
"""The job of all agents. Their instances are random ids, so their series also have the label `host`."""
HOST = f"if({JOB} = '{AGENT_JOB}', attributes['host.name'], '')"

# Attributes that identify where a process runs, most specific first.
_LOCATIONS = ("k8s.pod.name", *FAAS_INSTANCE, "container.id", "host.name", "host.id")
_PID = "process.pid"
_LOCATION = f"arrayFirst(v -> v != '', arrayMap(k -> attributes[k], {list(_LOCATIONS)}))"
_PROCESS = f"arrayStringConcat(arrayFilter(v -> v != '', [{_LOCATION}, attributes['{_PID}']]), ':')"
REPLICA_INSTANCE = f"if({JOB} IN {{replicated_jobs:Array(String)}}, {_PROCESS}, '')"
"""The instance of `replica_labels` in SQL."""

_REPLICATED_JOBS = f"""
SELECT job
FROM
(
    SELECT job, arraySort(groupArray((since, until))) AS lifetimes
    FROM
    (
        SELECT {JOB} AS job, {_PROCESS} AS process, min(first_seen) AS since, max(last_seen) AS until
        FROM resources
        WHERE tenant = {{tenant:String}} AND {INSTANCE} = ''
            AND last_seen >= fromUnixTimestamp64Milli({{active_since:Int64}}, 'UTC')
        GROUP BY job, process
    )
    WHERE process != ''
    GROUP BY job
)
WHERE arrayExists((earlier, later) -> later.1 <= earlier.2, arrayPopBack(lifetimes), arrayPopFront(lifetimes))
ORDER BY job
"""


def target_labels(resource: Mapping[str, str]) -> dict[str, str]:
    """Return the labels `job` and `instance` of a resource, and `host` of an agent, if it has their attributes."""
    labels = {"job": job_of(resource), "instance": resource.get("service.instance.id", "")}
    if labels["job"] == AGENT_JOB:
        labels["host"] = resource.get("host.name", "")
    return {label: value for label, value in labels.items() if value}


def replica_labels(resource: Mapping[str, str], replicated_jobs: frozenset[str]) -> dict[str, str]:
    """Return a label `instance` made of pod or host and process ID, for a process that may have no instance ID.

    replicated_jobs: the jobs that need this label, because several of their processes run in parallel.
    """
    if job_of(resource) not in replicated_jobs:
        return {}
    location = next((resource[key] for key in _LOCATIONS if resource.get(key)), "")
    instance = ":".join(part for part in (location, resource.get(_PID, "")) if part)
    return {"instance": instance} if instance else {}


async def find_replicated_jobs(reader: Reader, active_since: int) -> frozenset[str]:
    """Return the jobs that have had several active processes without an instance ID at the same time.

    Processes that follow one another are one instance that was restarted. active_since: in unix milliseconds.
    """
    return frozenset(row["job"] for row in await reader.rows(_REPLICATED_JOBS, active_since=active_since))


def job_of(resource: Mapping[str, str]) -> str:
    name, namespace = resource.get("service.name", ""), resource.get("service.namespace", "")
    return f"{namespace}/{name}" if name and namespace else name
