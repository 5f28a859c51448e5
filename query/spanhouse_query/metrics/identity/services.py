"""The services of stored series, where they differ from the names that were stored with them."""

from dataclasses import dataclass

from spanhouse_storage.semantics.service_names import (
    LONG_NAME_SQL,
    SERIES_WITH_SERVICES,
    UNKNOWN_SERVICE,
    needs_namespace_sql,
    service_sql,
)

from spanhouse_query.metrics.identity.recent_resources import IS_ACTIVE, read_recent_resources
from spanhouse_query.metrics.series.resource_labels import SERVICE_LABEL
from spanhouse_query.store_access.reader import Reader

_SQL = f"""
WITH {needs_namespace_sql(IS_ACTIVE)} AS needs_namespace, {service_sql("needs_namespace")} AS own
SELECT max(own != service) AS differ_from_column, count() > 0 AS differ_from_attribute,
    groupUniqArrayIf({LONG_NAME_SQL}, needs_namespace) AS long_names
FROM resources WHERE {IS_ACTIVE} AND own != attributes['service.name'] AND own != '{UNKNOWN_SERVICE}'
"""


@dataclass(frozen=True, slots=True)
class Renamings:
    """Whether the service of any resource differs from the stored one, and from its `service.name`.

    long_names: see `find_service`.
    """

    differ_from_column: bool = False
    differ_from_attribute: bool = False
    long_names: frozenset[str] = frozenset()


async def read_renamings(reader: Reader) -> Renamings:
    cache = reader.cache
    recent = await read_recent_resources(reader, cache)

    async def load() -> Renamings:
        # Claims expire, so all resources are read again once an hour.
        key, hour = "renamed resources so far", recent.active_since
        earlier = cache.get(key, Renamings, hour)
        (row,) = await reader.few_rows(_SQL, {"active_since": hour if earlier else 0})
        earlier = earlier or Renamings()
        renamings = Renamings(
            earlier.differ_from_column or bool(row["differ_from_column"]),
            earlier.differ_from_attribute or bool(row["differ_from_attribute"]),
            earlier.long_names.union(row["long_names"]),
        )
        cache.put(key, renamings, hour)
        return renamings

    return await cache.read("renamed resources", load, version=recent.version)


async def series_table(reader: Reader) -> str:
    """Return what to read instead of the table `metric_series`, in a statement that uses its column `service`."""
    return SERIES_WITH_SERVICES if (await read_renamings(reader)).differ_from_column else "metric_series"


async def service_label(reader: Reader) -> str:
    """Return the label for the service in PromQL that Spanhouse writes. It is the usual one wherever that is right."""
    return SERVICE_LABEL if (await read_renamings(reader)).differ_from_attribute else "service_name"
