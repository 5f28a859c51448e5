"""Attributes of OpenTelemetry for the messaging and database tags of Zipkin's and OpenTracing's instrumentations."""

from collections.abc import Iterable, Mapping

from spanhouse_storage.semantics.conventions import DB_NAMESPACE, DB_QUERY, DB_SYSTEM, DESTINATION, MESSAGING_SYSTEM
from spanhouse_storage.semantics.span_columns import STATEMENT_TAGS

# Tags that name a queue or topic, the most exact first, with the messaging system that they imply.
_DESTINATION_TAGS = {
    "kafka.topic": "kafka",
    "rabbit.queue": "rabbitmq",
    "rabbit.exchange": "rabbitmq",
    "rabbit.routing_key": "rabbitmq",
    "jms.queue": "jms",
    "jms.topic": "jms",
    "rocketmq.topic": "rocketmq",
    "pulsar.topic": "pulsar",
    "message_bus.destination": "",
    "channel": "",
}
_DATABASE_TAGS = frozenset([*STATEMENT_TAGS, "db.type"])
_NAMESPACE_TAGS = ("cassandra.keyspace", "db.instance")
_SQL_SYSTEMS = ("mysql", "mariadb", "postgresql", "sqlite", "clickhouse")


def messaging_attributes(tags: Mapping[str, str], peer: str) -> dict[str, str]:
    """Return the attributes that a PRODUCER or CONSUMER span lacks. peer: the broker, which is the default queue."""
    if _has_any(tags, DESTINATION):
        return {}
    tag = next((tag for tag in _DESTINATION_TAGS if tags.get(tag)), "")
    if not tag and _has_any(tags, MESSAGING_SYSTEM):
        return {}
    system, destination = _DESTINATION_TAGS.get(tag) or peer, tags[tag] if tag else peer
    system = "" if _has_any(tags, MESSAGING_SYSTEM) else system
    return _without_empty({"messaging.system": system, "messaging.destination.name": destination})


def database_attributes(tags: Mapping[str, str], peer: str) -> dict[str, str]:
    """Return the attributes that a CLIENT span lacks if it calls a database. peer: the name of the database."""
    if _DATABASE_TAGS.isdisjoint(tags):
        return {}
    tag = next((tag for tag in STATEMENT_TAGS if tag in tags), "")
    system = STATEMENT_TAGS[tag] if tag else tags["db.type"].lower()
    if system in ("sql", "other_sql"):
        system = next((name for name in _SQL_SYSTEMS if peer.lower().startswith(name)), "other_sql")
    attributes = {
        "db.system.name": "" if _has_any(tags, DB_SYSTEM) else system,
        "db.namespace": ""
        if _has_any(tags, DB_NAMESPACE)
        else next((tags[key] for key in _NAMESPACE_TAGS if key in tags), ""),
        "db.query.text": tags[tag] if tag and not _has_any(tags, DB_QUERY) else "",
    }
    if tag == "redis.args":  # the arguments lack the command, which is the name of the span
        del attributes["db.query.text"]
    return _without_empty(attributes)


def _has_any(tags: Mapping[str, str], keys: Iterable[str]) -> bool:
    return any(key in tags for key in keys)


def _without_empty(attributes: Mapping[str, str]) -> dict[str, str]:
    return {key: value for key, value in attributes.items() if value}
