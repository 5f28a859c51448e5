"""The labels of the metrics of calls, and the edges of the service map that a selector needs."""

import re
from collections.abc import Mapping
from dataclasses import replace
from itertools import compress

import numpy as np
from spanhouse_calls import EdgeTable
from spanhouse_calls.calls import CONNECTIONS
from spanhouse_calls.edges import MAX_PEERS, OTHER_PEERS
from spanhouse_calls.groups import Integers, group_rows
from spanhouse_calls.rollup_tables import CLIENT
from spanhouse_calls.spans import EXTERNAL, USER

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.from_spans.definitions import SpanMetric
from spanhouse_query.metrics.from_spans.selectors import build_condition, drop_empty, select_labels
from spanhouse_query.metrics.series.annotations import add_warning
from spanhouse_query.metrics.series.labels import Labels
from spanhouse_query.metrics.series.selector import Alternatives, Matcher
from spanhouse_query.service_map.node_names import show_peers
from spanhouse_query.service_map.rare_peers import is_other
from spanhouse_query.service_map.scope import list_sidecars, read_workloads
from spanhouse_query.store_access.reader import NodeNames, Reader
from spanhouse_query.store_access.time_range import TimeRange

_CONNECTION_TYPES = ("", "messaging_system", "database", "virtual_node")


def scope_calls(context: RequestContext, metric: SpanMetric) -> RequestContext:
    """Return the context in which the calls of a metric are read. Tempo's service graph shows sidecars."""
    return replace(context, shows_sidecars=not metric.is_reserved)


async def edge_condition(
    context: RequestContext, window: TimeRange, alternatives: Alternatives
) -> tuple[str, dict[str, str]]:
    """Return an SQL condition for the edges of the service map that may match a PromQL selector.

    Also return the parameters of the condition.
    """
    if workloads := await read_workloads(context, window):
        alternatives = tuple(
            tuple(_with_sidecars(matcher, workloads) for matcher in matchers if matcher.operator == "=")
            for matchers in alternatives
        )
    condition, parameters = build_condition({"client": CLIENT, "server": "server"}, alternatives)
    return f"{CLIENT} != '' AND {condition}", parameters


def _with_sidecars(matcher: Matcher, workloads: Mapping[str, str]) -> Matcher:
    names = [matcher.value, *list_sidecars(workloads, matcher.value)]
    return Matcher(matcher.name, "=~", "|".join(map(re.escape, names)))


def label_calls(edges: EdgeTable, metric: SpanMetric) -> tuple[Integers, list[Labels]]:
    """Assign each edge of the service map to a PromQL series.

    Return the series number of each edge, and the labels of each series.
    """
    is_messaging, is_database, is_external = (
        edges.connection == CONNECTIONS.index(name) for name in ("messaging", "database", "external")
    )
    connection_type = np.select([is_messaging, is_database, is_external | (edges.client_type == USER)], [1, 2, 3], 0)
    environments = edges.environment if metric.is_reserved else np.zeros(len(edges), np.uint8)
    keys = edges.client, edges.server, connection_type, environments
    series, row = group_rows(*keys)
    labels = [
        drop_empty(
            client=edges.names[client],
            server=edges.names[server],
            connection_type=_CONNECTION_TYPES[kind],
            environment=edges.environments[environment],
        )
        for client, server, kind, environment in zip(*(key[row].tolist() for key in keys), strict=True)
    ]
    return series, labels


def names_server(matcher: Matcher) -> bool:
    return (
        matcher.name == "server" and matcher.operator in ("=", "=~") and matcher.value not in (OTHER_PEERS, ".*", ".+")
    )


async def warn_of_rare_peers(
    reader: Reader, edges: EdgeTable, metric: SpanMetric, alternatives: Alternatives, node_names: NodeNames
) -> None:
    """Add a warning if the calls to a server that a selector names may count as those to OTHER_PEERS."""
    if not (rows := is_other(edges)).any():
        return
    _, rare = label_calls(edges[rows], metric)
    known = show_peers(edges[edges.server_type != EXTERNAL], node_names)
    others = node_names.services.union(known.names[index] for index in np.unique(known.server))
    for matchers in alternatives:
        if any(matcher.value in others for matcher in filter(names_server, matchers)):
            continue
        is_selected = await select_labels(reader, rare, (tuple(m for m in matchers if m.name != "server"),))
        for labels in compress(rare, is_selected):
            add_warning(
                f'the service "{labels["client"]}" calls more than {MAX_PEERS} external peers, so calls to the '
                f'selected server may count as server="{OTHER_PEERS}"; group its peers with server.service.name'
            )
