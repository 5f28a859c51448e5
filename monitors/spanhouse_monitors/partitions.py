"""Partitions of the topology, as conditions.

The topology shows a partition only while its previous window has the lost calls. So an alert names an instance of each
side, and lasts while these two send spans and no calls connect them.
"""

from collections.abc import Iterable, Sequence
from typing import cast

from spanhouse_alerting.external_alerts import ExternalAlert
from spanhouse_alerting.records.alert import Labels, Resolution
from spanhouse_query.interface.services import Partition, Place, Topology, TopologyParameters, topology
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import DAY_MS, MILLISECOND_NS, MINUTE_MS

from spanhouse_monitors.condition import Condition, Verdict

_WINDOW = 5 * MINUTE_MS
_MAX_NAMES = 3
_PATH = "/dashboards/hosts"


async def find_partitions(context: RequestContext, alerts: Iterable[ExternalAlert], now: int) -> Verdict:
    """Return the partitions that last, and the new ones. alerts: those of partitions that fire."""
    start = (now - _WINDOW) * MILLISECOND_NS
    parameters = TopologyParameters.model_validate({"from": start, "to": "now"}, context={"now": now * MILLISECOND_NS})
    answer = cast("Topology", await topology(context, parameters))  # only drawings are responses
    active = {node.name for node in answer.nodes if node.type == "service" and int(node.last_seen or 0) >= start}
    conditions = [
        Condition.continuing(alert, _PATH)
        for alert in alerts
        # After a day, the separation is probably intended.
        if now - alert.starts_at < DAY_MS
        and active >= {alert.labels["instance"], alert.labels["peer"]}
        and not _are_connected(answer, alert.labels["instance"], alert.labels["peer"])
    ]
    known = [{condition.labels["instance"], condition.labels["peer"]} for condition in conditions]
    for partition in answer.partitions:
        names = {name for part in partition.parts for name in part}
        if not any(pair <= names for pair in known):
            conditions.append(_build_condition(partition))

    def explain_end(labels: Labels) -> Resolution:
        sides = labels["instance"], labels["peer"]
        if not active.issuperset(sides):
            return "no data"
        return "recovered" if _are_connected(answer, *sides) else "accepted"

    return Verdict(conditions, explain_end)


def _are_connected(answer: Topology, first: str, second: str) -> bool:
    """Return whether calls connect two instances, also through other instances and queues."""
    pairs = [(Place(edge.client, edge.client_type), Place(edge.server, edge.server_type)) for edge in answer.edges]
    forwarders = {client for client, _ in pairs} & {server for _, server in pairs}
    neighbours: dict[Place, set[Place]] = {}
    for client, server in pairs:
        if all(
            place.type == "service" or (place.type == "messaging" and place in forwarders) for place in (client, server)
        ):
            neighbours.setdefault(client, set()).add(server)
            neighbours.setdefault(server, set()).add(client)
    waiting = [Place(first, "service")]
    while waiting:
        place = waiting.pop()
        if place == Place(second, "service"):
            return True
        waiting += neighbours.pop(place, ())
    return False


def _build_condition(partition: Partition) -> Condition:
    largest, *others = partition.parts
    separated = [name for part in others for name in part]
    labels = {"alertname": "NetworkPartition", "severity": "error", "type": "network-partition"}
    return Condition(
        labels=labels | {"instance": separated[0], "peer": largest[0]},
        annotations={
            "summary": f"No calls connect {_list_names(separated)} with {_list_names(largest)}",
            "description": f"All still send spans, and exchanged {partition.calls:,} calls in the minutes before.",
        },
        since=int(partition.last_minute) // MILLISECOND_NS + MINUTE_MS,
        path=_PATH,
    )


def _list_names(names: Sequence[str]) -> str:
    more = len(names) - _MAX_NAMES
    return ", ".join(names[:_MAX_NAMES]) + (f" and {more} more" if more > 0 else "")
