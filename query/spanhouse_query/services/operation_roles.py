"""Tells the requests of a service from its outgoing calls and its inner steps."""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from spanhouse_query.services.rollups import RED_TABLES, RedSource
from spanhouse_query.services.totals import Key, Subject
from spanhouse_query.store_access.reader import Reader

type OperationRole = Literal["request", "call", "step"]
"""In the order of lists."""


@dataclass(frozen=True, slots=True)
class OperationRoles:
    """span_names: for each operation that is a request, the names of its spans."""

    span_names: Mapping[Key, list[str]] = field(default_factory=dict)

    def of(self, key: Key) -> OperationRole:
        if key in self.span_names:
            return "request"
        return "call" if key.kind in ("client", "producer") else "step"


async def read_operation_roles(reader: Reader, subject: Subject, red: RedSource) -> OperationRoles:
    """Read the roles of a service's operations. One that is mostly a part of other requests is no request."""
    sql = f"""
SELECT {subject.keys}, r.operation::String AS span_name
FROM ({red.sql}
) AS r
WHERE {subject.where}
GROUP BY key_name, key_kind, span_name
HAVING 2 * sumIf(r.spans, entry) >= sum(r.spans)
ORDER BY span_name
"""
    span_names = defaultdict(list)
    for row in await reader.cached_rows(RED_TABLES, sql, **red.parameters):
        span_names[Key(row["key_name"], row["key_kind"])].append(row["span_name"])
    return OperationRoles(dict(span_names))
