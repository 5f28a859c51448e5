"""Names, ids and addresses of the machines on which spans ran. Spans that have one in common have one clock."""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any


def _values_sql(keys: Iterable[str]) -> str:
    return "[" + ", ".join(f"attributes['{key}']" for key in keys) + "]"


# Jaeger's clients send `hostname` and `ip`.
RESOURCE_HOST_KEYS = ("host.name", "host.id", "k8s.node.name", "hostname", "ip")
SPAN_HOST_KEYS = ("host.name", "network.local.address")
RESOURCE_HOSTS_SQL = f"""
SELECT DISTINCT
    id, mapContains(attributes, 'telemetry.sdk.name') AS has_sdk,
    {_values_sql(RESOURCE_HOST_KEYS)} AS hosts
FROM resources
WHERE tenant = {{tenant:String}} AND id IN (SELECT resource_id FROM spans_v2 WHERE %s)
"""
SPAN_HOSTS = _values_sql(SPAN_HOST_KEYS)
"""SQL for the host of a Zipkin span, whose resource stands for all instances of a service."""

# Jaeger's clients can send an address as a number.
_LOOPBACK = re.compile(r"127(?:\.\d+){3}|::1|2130706433")


class SpanHosts:
    """Finds the hosts of a span in its resource, or else in the span.

    resources: rows of RESOURCE_HOSTS_SQL. spans: trace id, resource id, span id and SPAN_HOSTS of each span.
    """

    def __init__(
        self, resources: Iterable[Mapping[str, Any]], spans: Iterable[tuple[str, int, str, Sequence[str]]]
    ) -> None:
        # The resource of an SDK is one process, although its connections can have different local addresses.
        self._of_resource = {row["id"]: row["hosts"] for row in resources if row["has_sdk"] or any(row["hosts"])}
        self._of_span: dict[tuple[str, int, str], Sequence[str]] = {}
        self._defaults: dict[tuple[str, int], Sequence[str]] = {}
        for trace_id, resource_id, span_id, hosts in spans:
            if _without_loopback(hosts):
                self._of_span[trace_id, resource_id, span_id] = self._defaults[trace_id, resource_id] = hosts
            elif any(hosts):
                self._defaults.setdefault((trace_id, resource_id), hosts)

    def find(self, trace_id: str, resource_id: int, span_id: str) -> tuple[str, ...]:
        """Return the hosts of a span. Every machine has a loopback address, so it only counts if no other is known."""
        hosts = (
            self._of_resource.get(resource_id)
            or self._of_span.get((trace_id, resource_id, span_id))
            or self._defaults.get((trace_id, resource_id), ())
        )
        return _without_loopback(hosts) or (("localhost",) if any(hosts) else ())


def _without_loopback(hosts: Iterable[str]) -> tuple[str, ...]:
    return tuple(host for host in hosts if host and not _LOOPBACK.fullmatch(host))
