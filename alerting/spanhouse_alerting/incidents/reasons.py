"""Why the calls to each node fail, according to a sample of the failed client spans, and which nodes share a reason.

For example:

    web → catalog, search, checkout     no answer: "temporary failure in name resolution"     one origin
    web → cart, ads                     no answer, and their only host is silent              one origin, with the host
    web → mail, stock                   the status 500                                        two origins
    billing → db                        "duplicate key"                                       the origin is billing
    orders → billing, fraud             both suffer, and get 50 times as many messages        one origin, with the queue
"""

import logging
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from anyio import to_thread
from spanhouse_query.interface.errors import reason_columns, write_reason
from spanhouse_query.interface.services import (
    Peer,
    display_names,
    find_callees,
    in_environment,
    qualified_display_names,
)
from spanhouse_query.interface.tenant_data import (
    SENDERS_OF_RANGE,
    SPANS_IN_RANGE,
    Reader,
    RequestContext,
    TimeRange,
    range_parameters,
)
from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage import StoreError
from spanhouse_storage.semantics.conventions import HTTP_STATUS, RPC_STATUS
from spanhouse_storage.semantics.span_columns import IS_ERROR, first_attribute

from spanhouse_alerting.incidents.call_errors import MANY_NODES, find_obstacle, is_caused_by_client
from spanhouse_alerting.incidents.call_graph import Call, CallGraph, Reason
from spanhouse_alerting.incidents.loads import Loads

logger = logging.getLogger(__name__)

_MAX_CALLS = 1_000_000
"""Of a busy system, only the last seconds with about so many calls are searched."""
_MIN_SECONDS = 30  # the spans of the very last seconds have not arrived yet
_SILENCE = 20 * SECOND_NS
"""A host is dead if none of its spans began within this time before the last failed call."""
_SETTINGS = {"max_execution_time": 3}  # a notification waits five seconds for the graph

_EXCEPTION = "arrayLast(event -> event.name = 'exception', events).attributes['exception.{}']".format
_REASON = reason_columns(
    f"if({_EXCEPTION('type')} != '', {_EXCEPTION('type')}, attributes['error.type'])",
    f"if({_EXCEPTION('message')} != '', {_EXCEPTION('message')}, status_message)",
    _EXCEPTION("stacktrace"),
)
# A client of gRPC makes up the statuses UNAVAILABLE and DEADLINE_EXCEEDED itself.
_FAILURES_SQL = f"""
SELECT * FROM
(
    SELECT toString(if(workload = '', service, workload)) AS client, toString(peer) AS address,
        peer_type = 'database' AS is_database, toUnixTimestamp64Nano(ts) AS at, {_REASON},
        left({first_attribute(("db.response.status_code", *HTTP_STATUS, *RPC_STATUS))}, 20) AS code,
        upper(code) NOT IN ('', '0', '4', '14', 'DEADLINE_EXCEEDED', 'UNAVAILABLE') AS has_status
    FROM spans_v2 PREWHERE {SPANS_IN_RANGE} AND {IS_ERROR} AND peer != '' AND kind NOT IN ('server', 'consumer') AND %s
    LIMIT 10000
)
ORDER BY cityHash64(at)
LIMIT 30 BY client, address
LIMIT 2000
"""
_HOST = first_attribute(("k8s.node.name", "host.name"))
# The host name of a container is not that of a machine. A machine has a second service, or an agent.
_DEAD_HOSTS_SQL = f"""
SELECT host, arrayIntersect(groupArrayIf(name, hosts = 1), {{services:Array(String)}}) AS services
FROM
(
    SELECT service::String AS name, {_HOST} AS host, count() OVER (PARTITION BY name) AS hosts,
        max(attributes['k8s.node.name'] != '') AS is_node,
        max(id IN (SELECT resource_id FROM spans_v2 WHERE {SPANS_IN_RANGE})) AS is_alive
    FROM resources WHERE {SENDERS_OF_RANGE}
    GROUP BY name, host
)
GROUP BY host
HAVING host != '' AND notEmpty(services) AND NOT max(is_alive) AND (count() > 1 OR max(is_node))
"""


class _Failure(NamedTuple):
    """A sampled call. at: its start in nanoseconds."""

    call: Call
    reason: Reason
    at: int


async def add_reasons(context: RequestContext, graph: CallGraph, loads: Loads, window: TimeRange) -> CallGraph:
    """Return the graph with the reasons of its failing calls. Without them, it still connects alerts."""
    harm = graph.harm["failing"]
    try:
        if any(server in harm.affected for _, server in harm.calls):
            failures = await _read_failures(context, graph, _limit_window(window, loads))
            graph = replace(graph, reasons=_choose_reasons(failures, graph, loads))
            graph = replace(graph, dead_hosts=await _read_dead_hosts(context, graph, failures))
    except StoreError as error:
        logger.warning("cannot read why calls of tenant %s fail: %s; trying again", context.reader.tenant, error)
    return replace(graph, common_reasons=_group_nodes(graph))


def _limit_window(window: TimeRange, loads: Loads) -> TimeRange:
    calls = sum(load.stored for load in loads.by_subject.values())
    seconds = max(_MIN_SECONDS, round(loads.seconds * _MAX_CALLS / calls))
    return TimeRange(max(window.start, window.start + round(loads.seconds - seconds) * SECOND_NS), window.end)


async def _read_failures(context: RequestContext, graph: CallGraph, window: TimeRange) -> list[_Failure]:
    sql = _FAILURES_SQL % in_environment(context.reader)
    rows = await context.reader.rows_with(_SETTINGS, sql, range_parameters(window))
    servers = await _name_servers(context.reader, rows, window)

    def describe(row: Mapping[str, Any]) -> _Failure:
        call = row["client"], servers[Peer(row["client"], row["address"])]
        return _Failure(call, _parse_reason(row, call, graph), row["at"])

    return await to_thread.run_sync(lambda: list(map(describe, rows)))


async def _name_servers(reader: Reader, rows: Sequence[Mapping[str, Any]], window: TimeRange) -> dict[Peer, str]:
    """Return the node of the service map that each client calls at an address."""
    names = await reader.fetch_node_names()
    is_database = {Peer(row["client"], row["address"]): row["is_database"] for row in rows}
    callees = await find_callees(
        reader, [peer for peer in is_database if not is_database[peer]], window, names.services
    )
    display = display_names(names.databases | {peer.address for peer in is_database if is_database[peer]})
    display |= qualified_display_names([peer.address for peer in is_database], names)
    return {
        peer: callees[peer].service if peer in callees else display.get(peer.address, peer.address)
        for peer in is_database
    }


def _parse_reason(row: Mapping[str, Any], call: Call, graph: CallGraph) -> Reason:
    client, server = call
    error = write_reason(row["type"], row["message"], row["root_cause"], row["stack_start"])
    error = error if any(map(str.isalnum, error)) else ""  # all its words were masked
    obstacle = find_obstacle(f"{row['type']} {row['message']} {row['root_cause']}")
    # Many clients of databases report no status even if they get one.
    may_be_unanswered = server in graph.unreached or (server in graph.peers and (obstacle or not row["is_database"]))
    if may_be_unanswered and not row["has_status"]:
        return Reason(error, is_unanswered=True, obstacle=obstacle)
    if row["is_database"] and is_caused_by_client(row["code"] or row["type"], error):
        return Reason(error, culprit=client)
    return Reason("" if error == row["code"] else error)


def _choose_reasons(failures: Sequence[_Failure], graph: CallGraph, loads: Loads) -> dict[str, Reason]:
    """Return for each node the error that most of the failures that begin there have, if it is new.

    An error is new if it is more frequent than all usual failures together.
    """
    harm, sampled = graph.harm["failing"], Counter(failure.call for failure in failures)
    own_harm, usual = defaultdict(float, harm.nodes), defaultdict[str, float](float)
    for (client, server), amount in harm.calls.items():
        own_harm[client] -= amount
        usual[server] += loads.by_subject[client, server].errors - amount
    counts, examples = defaultdict[tuple[str, object], float](float), {}
    for call, reason, _ in failures:
        if call in harm.calls and reason.error:
            key = call[1], _identify(reason, call[1])
            counts[key] += loads.by_subject[call].errors / sampled[call]
            examples[key] = reason
    keys = sorted(counts, key=lambda key: (examples[key].is_unanswered, counts[key]))  # the last one of a node counts
    return {key[0]: examples[key] for key in keys if counts[key] > max(own_harm[key[0]] / 2, usual[key[0]])}


def _identify(reason: Reason, server: str) -> object:
    """Return what equal errors have in common. Their messages differ by language, and often name the server."""
    return reason.obstacle or reason.culprit or reason.error.replace(server, "")


async def _read_dead_hosts(context: RequestContext, graph: CallGraph, failures: Sequence[_Failure]) -> dict[str, str]:
    """Return the host of each unreached service that has run on only one, if that sends no spans any more."""
    last_failure = max((failure.at for failure in failures if failure.call[1] in graph.unreached), default=None)
    if last_failure is None:
        return {}
    parameters = range_parameters(TimeRange(last_failure - _SILENCE, last_failure + _SILENCE))
    rows = await context.reader.rows_with(
        _SETTINGS, _DEAD_HOSTS_SQL, {**parameters, "services": sorted(graph.unreached)}
    )
    return {service: row["host"] for row in rows for service in row["services"]}


def _group_nodes(graph: CallGraph) -> dict[str, frozenset[str]]:
    """Return `CallGraph.common_reasons`."""
    reasons, by_error, by_host = graph.reasons, defaultdict[object, set[str]](set), defaultdict[str, set[str]](set)
    for service, host in graph.dead_hosts.items():
        by_host[host] |= {service, host}
    for node, reason in reasons.items():
        if reason.is_unanswered:
            by_error[_identify(reason, node)].add(node)
    groups = list(by_host.values())
    for nodes in by_error.values():
        obstacle = reasons[min(nodes)].obstacle
        is_common = len(nodes) >= (obstacle.min_nodes if obstacle else MANY_NODES)
        # Nodes with few calls belong to the group, but do not prove it.
        if is_common and len(nodes & graph.harm["failing"].affected) > 1 and not any(nodes <= own for own in groups):
            groups = [own for own in groups if own.isdisjoint(nodes)] + [nodes]
    culprits = {node: reason.culprit for node, reason in reasons.items() if reason.culprit}
    harmed = {*culprits.values(), *(node for harm in graph.harm.values() for node in harm.affected)}.difference(*groups)
    for queue in graph.floods:
        consumers = {server for client, server in graph.first_calls if client == queue and server in harmed}
        if len(consumers) > 1:
            groups.append({queue, *consumers})
            harmed -= consumers
    common = {node: group for group in map(frozenset, groups) for node in group}
    return common | {node: common.get(client, frozenset([client])) for node, client in culprits.items()}
