"""The system of a call to a database, from OpenTelemetry's attributes or the tags of OpenTracing and Zipkin.

Spans are stored as they were sent, so queries read both. The native module names the database by the same tags.
"""

import re
from collections.abc import Mapping

from spanhouse_storage.semantics.conventions import DB_NAMESPACE, DB_SYSTEM, SERVER_SERVICE, first_value
from spanhouse_storage.semantics.span_columns import STATEMENT_TAGS, first_attribute

TYPE_TAG = "db.type"
NAMESPACE_KEYS = (*DB_NAMESPACE, "cassandra.keyspace", "db.instance")
CALL_KEYS = (*DB_SYSTEM, TYPE_TAG, *STATEMENT_TAGS)
"""A span with one of these calls a database."""

_SQL_SYSTEMS = "mysql|mariadb|postgresql|sqlite|clickhouse"
_SENT = first_attribute(DB_SYSTEM)
_IMPLIED = "".join(f"attributes['{tag}'] != '', '{system}', " for tag, system in STATEMENT_TAGS.items())
_TAGGED = f"multiIf({_IMPLIED}lower(attributes['{TYPE_TAG}']))"
_OF_PEER = f"extract(lower({first_attribute(SERVER_SERVICE)}), '^({_SQL_SYSTEMS})')"
SYSTEM_SQL = f"""multiIf({_SENT} != '', {_SENT}, {_TAGGED} NOT IN ('sql', 'other_sql'), {_TAGGED},
    {_OF_PEER} != '', {_OF_PEER}, 'other_sql')"""
"""SQL for the value of `db.system.name`, which selects the dialect of a statement."""


def find_system(attributes: Mapping[str, str]) -> str:
    """Return the same as SYSTEM_SQL, or nothing for a span that calls no database."""
    sent = first_value(attributes, DB_SYSTEM)
    implied = (system for tag, system in STATEMENT_TAGS.items() if attributes.get(tag))
    tagged = next(implied, attributes.get(TYPE_TAG, "").lower())
    if sent or tagged not in ("sql", "other_sql"):
        return sent or tagged
    peer = first_value(attributes, SERVER_SERVICE)
    return match[0] if (match := re.match(_SQL_SYSTEMS, peer.lower())) else "other_sql"
