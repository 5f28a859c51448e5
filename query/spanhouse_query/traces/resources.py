"""Resources of spans, which describe their senders by attributes such as `service.name`."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.stored_spans import Scope, StoredSpan, TypedAttributes

RESOURCES_SQL = """
SELECT
    id,
    any(service) AS sender,
    arrayZip(mapKeys(any(attributes) AS found), mapValues(found)) AS pairs,
    any(attribute_types) AS types,
    any(dropped_attributes) AS dropped,
    any(schema_url) AS url
FROM %s
WHERE tenant = {tenant:String} AND id IN {ids:Array(UInt64)}
GROUP BY id
"""


@dataclass(frozen=True, slots=True)
class StoredResource:
    """Sender of spans. dropped_attributes: number of further attributes that the sender or the store dropped."""

    service: str
    attributes: TypedAttributes
    dropped_attributes: int
    schema_url: str

    @property
    def nbytes(self) -> int:
        return sum(200 + len(key) + len(value) for key, value in self.attributes.pairs)


class SentRow(Protocol):
    """A span or a log record."""

    @property
    def resource_id(self) -> int: ...

    @property
    def service(self) -> str: ...


_UNKNOWN = StoredResource("", TypedAttributes([], ""), 0, "")


async def read_resources(
    context: RequestContext, ids: Iterable[int], table: str = "resources"
) -> dict[int, StoredResource]:
    """Return resources by id. They are cached without expiry, because an id is a hash."""
    context = context.unfiltered

    def key(resource_id: int) -> tuple[str, int]:
        return table, resource_id

    resources = {resource_id: context.cache.get(key(resource_id), StoredResource) for resource_id in ids}
    if missing := [resource_id for resource_id, resource in resources.items() if resource is None]:
        for row in await context.reader.rows(RESOURCES_SQL % table, ids=missing):
            attributes = TypedAttributes(row["pairs"], row["types"])
            resource = StoredResource(row["sender"], attributes, row["dropped"], row["url"])
            context.cache.put(key(row["id"]), resource)
            resources[row["id"]] = resource
    return {resource_id: resource or _UNKNOWN for resource_id, resource in resources.items()}


async def read_span_resources(
    context: RequestContext, spans: Iterable[SentRow], table: str = "resources"
) -> dict[int, StoredResource]:
    """Return the resources of spans by id. A new resource is stored after its spans, and has only a name until then."""
    services = {span.resource_id: span.service for span in spans}
    resources = await read_resources(context, services, table)
    for resource_id, service in services.items():
        if resources[resource_id] is _UNKNOWN:
            resources[resource_id] = StoredResource(service, TypedAttributes([("service.name", service)], "s"), 0, "")
    return resources


# A resource and its spans by instrumentation scope, like ResourceSpans in OTLP.
type ResourceGroup = tuple[StoredResource, list[tuple[Scope, list[StoredSpan]]]]


def group_by_resource(spans: Sequence[StoredSpan], resources: Mapping[int, StoredResource]) -> list[ResourceGroup]:
    """Group spans by resource and instrumentation scope, in the order of their first spans."""
    groups: dict[int, dict[str, tuple[Scope, list[StoredSpan]]]] = {}
    for span in spans:
        scopes = groups.setdefault(span.resource_id, {})
        scopes.setdefault(repr(span.scope), (span.scope, []))[1].append(span)
    return [(resources[resource_id], list(scopes.values())) for resource_id, scopes in groups.items()]
