"""Display names of queues in different brokers, and of peers in different namespaces.

Addresses of brokers are not compared. A cluster that was created anew has another id, so it counts as a second one
until `retention_days` has passed.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable

from spanhouse_calls.qualified_names import BROKER_MARK, BROKER_NAMESPACE_MARK, NAMESPACE_MARK

# Values of `messaging.system.name` have many spellings, such as `aws.sqs` and `AmazonSQS`. Values without one of
# these words may be a protocol or a framework, such as `jms` or `celery`, and so say nothing about the broker.
_SYSTEMS = (
    "kafka|rabbitmq|activemq|rocketmq|pulsar|nats|redis|solace|ibmmq"
    "|sqs|sns|kinesis|servicebus|eventhubs|eventgrid|pubsub"
)
_QUEUE_WITH_BROKER = re.compile(rf"(.+)@((?:{_SYSTEMS})(?::.+)?)", re.DOTALL)


def name_queues(stored_names: Iterable[str]) -> dict[str, str]:
    """Return the shortest distinct name of each queue with a broker: `orders`, `orders@kafka` or `orders@kafka:eu`.

    What follows the colon is the cluster, the namespace, or `cluster/namespace`, as far as these differ.
    """
    queues = {stored: _parse_queue(stored) for stored in stored_names if BROKER_MARK in stored}
    systems, clusters, namespaces = defaultdict(set), defaultdict(set), defaultdict(set)
    for name, system, cluster, namespace in queues.values():
        if system:
            systems[name].add(system)
        if system and cluster:
            clusters[name, system].add(cluster)
        if system and namespace:
            namespaces[name, system].add(namespace)
    display = {}
    for stored, (name, system, cluster, namespace) in queues.items():
        parts = ((cluster, clusters[name, system]), (namespace, namespaces[name, system]))
        if place := "/".join(part for part, others in parts if part and len(others) > 1):
            display[stored] = f"{name}@{system}:{place}"
        elif system and len(systems[name]) > 1:
            display[stored] = f"{name}@{system}"
        else:
            display[stored] = name
    return display


def split_queue(display_name: str) -> tuple[str, str]:
    """Return the destination and the broker in the display name of a queue. The broker can be empty."""
    match = _QUEUE_WITH_BROKER.fullmatch(display_name)
    return (match[1], match[2]) if match else (display_name, "")


def name_services(stored_names: Iterable[str], services: Collection[str], *, are_callers: bool) -> dict[str, str]:
    """Return `name` or `namespace/name` for each peer with a namespace. services: those that send spans."""
    peers = {stored: stored.split(NAMESPACE_MARK, 1) for stored in stored_names if NAMESPACE_MARK in stored}
    namespaces = defaultdict(set)
    for name, namespace in peers.values():
        namespaces[name].add(namespace)
    display = {}
    for stored, (name, namespace) in peers.items():
        long_name = f"{namespace}/{name}"
        if long_name in services:
            needs_namespace = True
        elif name in services:
            # `assign_peers` has already taken the calls that belong to this service.
            needs_namespace = not are_callers
        else:
            needs_namespace = len(namespaces[name]) > 1
        display[stored] = long_name if needs_namespace else name
    return display


def _parse_queue(stored_name: str) -> tuple[str, str, str, str]:
    name, _, broker = stored_name.rpartition(BROKER_MARK)
    reported_system, _, place = broker.partition("/")
    cluster, _, namespace = place.partition(BROKER_NAMESPACE_MARK)
    system = re.search(_SYSTEMS, re.sub("[^a-z]", "", reported_system.lower()))
    return name, system[0] if system else "", cluster, namespace
