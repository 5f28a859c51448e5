"""The environments of resources, which are those of their calls."""

from dataclasses import dataclass, field, replace
from string import Template

import numpy as np
from anyio import to_thread
from numpy.typing import NDArray
from spanhouse_storage.columns import Names, columns_of
from spanhouse_storage.semantics.span_columns import ENVIRONMENT_SQL

from spanhouse_calls.calls import Calls
from spanhouse_calls.reading import SpanReader
from spanhouse_calls.regions import array_sql

_MAX_RESOURCES = 20_000
# The native module limits the environments in the rollups of spans. Calls get the same names.
_RESOURCES = Template(f"""
WITH {ENVIRONMENT_SQL} AS name, (
    SELECT groupUniqArray(environment::String) FROM red_1d
    WHERE tenant = {{tenant:String}} AND toUnixTimestamp(day) BETWEEN {{since:Int64}} - 86399 AND {{until:Int64}} - 1
) AS names
SELECT id, toLowCardinality(if(name = '' OR has(names, name) OR NOT has(names, '(other)'), name, '(other)')) AS value
FROM resources
WHERE tenant = {{tenant:String}} AND id IN ($ids)
""")


@dataclass(frozen=True, slots=True)
class Environments:
    """Remembers the environments of a tenant's resources. Use it for a day, as long as their budget lasts."""

    by_resource: dict[int, str] = field(default_factory=dict)

    @property
    def nbytes(self) -> int:
        return 100 * len(self.by_resource)

    async def assign(self, calls: Calls, reader: SpanReader) -> tuple[Calls, NDArray[np.uint64]]:
        """Return the calls with their environments, and the keys of those whose resources are not stored yet.

        The environments are added to the names of the reader.
        """
        ids = await to_thread.run_sync(np.union1d, calls.resource, calls.client_resource)
        environments = {id_: self.by_resource.get(id_) if id_ else "" for id_ in ids.tolist()}
        if unknown := [id_ for id_, environment in environments.items() if environment is None]:
            environments |= await self._read(unknown, reader)
        indexes = reader.names.numbers(environment or "" for environment in environments.values())
        is_unknown = np.array([environment is None for environment in environments.values()], bool)
        if not indexes.any() and not is_unknown.any():
            return calls, calls.key[:0]
        own, client = await to_thread.run_sync(np.searchsorted, ids, [calls.resource, calls.client_resource])
        environment = np.where(indexes[own] != 0, indexes[own], indexes[client])
        is_unknown = is_unknown[own] | is_unknown[client]
        calls = replace(calls, environment=environment, lacks_parent=calls.lacks_parent | is_unknown)
        return calls, calls.key[is_unknown]

    async def _read(self, ids: list[int], reader: SpanReader) -> dict[int, str]:
        names = Names()
        sql = _RESOURCES.substitute(ids=array_sql("UInt64", np.array(ids, np.uint64)))
        answer = await reader.read(sql, {"since": reader.part.since, "until": reader.part.until})
        if not (columns := await to_thread.run_sync(columns_of, answer, names)):
            return {}
        texts = list(names)
        environments = dict(zip(columns["id"].tolist(), (texts[i] for i in columns["value"]), strict=True))
        if len(self.by_resource) > _MAX_RESOURCES:
            self.by_resource.clear()
        self.by_resource.update(environments)
        return environments
