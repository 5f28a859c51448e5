"""The topology with the bandwidth and the capacity that peers and their hosts report as metrics."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_MS
from spanhouse_storage import QueryTooLarge
from starlette.responses import Response

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.clickhouse.catalogue import named_parts, read_versions
from spanhouse_query.metrics.clickhouse.source import StoredMetrics
from spanhouse_query.metrics.series.labels import Labels, identity
from spanhouse_query.metrics.series.resource_labels import with_labels
from spanhouse_query.metrics.series.selector import Selector
from spanhouse_query.metrics.series.source import Series
from spanhouse_query.metrics.series.steps import Steps
from spanhouse_query.metrics.series.window_query import WindowQuery
from spanhouse_query.service_map.answer import Place
from spanhouse_query.service_map.edges import align_window
from spanhouse_query.service_map.topology import topology as from_spans
from spanhouse_query.service_map.topology.answer import Topology, TopologyNode
from spanhouse_query.store_access import compute_budget
from spanhouse_query.store_access.check_spans import AGENT_SERVICE

_RATES = _PEER_IO, _LINK_IO = "spanhouse.peers.io", "spanhouse.peers.link.io"
_CONNECTIONS, _CPUS = "spanhouse.peers.connections.limit", "system.cpu.logical.count"
_MEMORY_LIMIT, _MEMORY_USAGE = "system.memory.limit", "system.memory.usage"
_LEVELS = _CONNECTIONS, _CPUS, _MEMORY_LIMIT, _MEMORY_USAGE


@dataclass(frozen=True, slots=True)
class _Reports:
    """The values of series by the name of their metric, and the peers that may have sent them by service and name."""

    values: Mapping[str, list[tuple[Series, float]]]
    peers: Mapping[tuple[str, str], TopologyNode]
    group_by: str

    def of_peers(self, metric: str) -> Iterator[tuple[TopologyNode, Labels, float]]:
        for series, value in self.values[metric]:
            service = series.resource.get("service.name", "")
            name = series.resource.get(self.group_by) or service
            # If several services have the same instance id, the names of their peers begin with the service.
            if peer := self.peers.get((service, name)) or self.peers.get((service, f"{service}/{name}")):
                yield peer, series.labels, value

    def by_host(self, metric: str, only_service: str | None = None) -> dict[str | None, int]:
        """Return the sum of each host's series. If several processes report for a host, only one counts."""
        totals: dict[tuple[str, object], int] = defaultdict(int)
        for series, value in self.values[metric]:
            host = series.resource.get("host.name")
            if host and only_service in (None, series.resource.get("service.name")):
                totals[host, identity(series.resource)] += round(value)
        return {host: total for (host, _), total in totals.items()}


async def topology(context: RequestContext, parameters: from_spans.TopologyParameters) -> Topology | Response:
    """Return the topology at the end of the time range, or now if that is earlier."""
    answer = await from_spans.topology(context, parameters)
    if not isinstance(answer, Topology) or not answer.nodes:
        return answer
    try:
        values = await compute_budget.within_deadline(_read_values(context, parameters))
    except compute_budget.ComputationTooLarge, QueryTooLarge:  # the topology is useful without these fields
        answer.meta.truncated = True
        return answer
    peers = {(service, node.name): node for node in answer.nodes for service in node.services}
    reports = _Reports(values, peers, parameters.group_by)
    _add_bandwidth(answer, reports)
    _add_capacity(answer, reports)
    meta = await context.reader.meta()
    answer.meta.rows_read, answer.meta.elapsed_ms = meta.rows_read, meta.elapsed_ms
    return answer


async def _read_values(
    context: RequestContext, parameters: from_spans.TopologyParameters
) -> dict[str, list[tuple[Series, float]]]:
    """Return the rates in the time range, and the levels at its end."""
    window = align_window(parameters.range, context.reader.now).elapsed(context.reader.now)
    start, end = window.start // MILLISECOND_NS, window.end // MILLISECOND_NS
    all_parts = list(named_parts(await read_versions(context.reader, _RATES + _LEVELS, 0)))
    selector = with_labels(Selector(names="opentelemetry"), [parameters.group_by, "host.name"])
    values = defaultdict(list)
    for names, function, length in ((_RATES, "rate", end - start), (_LEVELS, "instant", 5 * MINUTE_MS)):
        if parts := [part for part in all_parts if part.opentelemetry in names and part.part == "value"]:
            source = StoredMetrics(context.reader, parts=parts)
            selection = await source.select(selector, end - length, end)
            matrix = await source.evaluate(selection, WindowQuery(function, Steps.at(end), length))
            by_labels = {identity(series.labels): series for series in selection.series}
            for labels, value in zip(matrix.labels, matrix.nan_filled[:, 0].tolist(), strict=True):
                if 0 <= value < 2**63:  # senders can report any number, also NaN
                    series = by_labels[identity(labels)]
                    values[series.metric.name].append((series, value))
    return values


def _add_bandwidth(answer: Topology, reports: _Reports) -> None:
    # A receiver knows its senders only by the names in their messages.
    senders: dict[str | None, set[Place]] = defaultdict(set)
    for peer, labels, rate in reports.of_peers(_PEER_IO):
        peer.bandwidth = (peer.bandwidth or 0) + rate
        senders[labels.get("spanhouse.peer")].add(peer.place)
    edges = {edge.ends: edge for edge in answer.edges if edge.connection == "messaging"}
    for receiver, labels, rate in reports.of_peers(_LINK_IO):
        places = list(senders[labels.get("spanhouse.hop.from", "")])
        if len(places) == 1 and (edge := edges.get((places[0], receiver.place))):
            edge.bandwidth = (edge.bandwidth or 0) + rate


def _add_capacity(answer: Topology, reports: _Reports) -> None:
    for peer, _, limit in reports.of_peers(_CONNECTIONS):
        peer.capacity.connections = (peer.capacity.connections or 0) + round(limit)
    cpus = reports.by_host(_CPUS)
    # Only the agent's states of the memory are known not to overlap.
    memory = reports.by_host(_MEMORY_USAGE, AGENT_SERVICE) | reports.by_host(_MEMORY_LIMIT)
    for node in answer.nodes:
        node.capacity.host_cpus = cpus.get(node.location.host)
        node.capacity.host_memory_bytes = memory.get(node.location.host)
