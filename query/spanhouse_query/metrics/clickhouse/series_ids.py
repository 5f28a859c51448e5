"""The IDs of the stored series that satisfy label matchers, cached until the series of their metrics change."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass
from hashlib import blake2b

import numpy as np
from numpy.typing import NDArray

from spanhouse_query.metrics.clickhouse.catalogue import Version
from spanhouse_query.metrics.clickhouse.matchers import HAS_RESOURCE, SeriesConditions
from spanhouse_query.metrics.clickhouse.recent_series import HAS_POINTS
from spanhouse_query.metrics.series.metric import Metric
from spanhouse_query.store_access.query_cache import TenantCache
from spanhouse_query.store_access.reader import Reader

# The statement computes the version again, because an insert or another replica may have different series by now.
_IDS = """
SELECT sumDistinct(series), min({is_final}), arraySort(groupUniqArrayIf({limit})(series, {conditions}))
FROM metric_series
WHERE tenant = {{tenant:String}}
    AND metric IN {{metrics:Array(String)}}
    AND {has_points}
"""
# Otherwise a resource that arrives between two subqueries makes an incomplete result final. The default from 25.12.
_SETTINGS = {"enable_shared_storage_snapshot_in_query": 1}
_HEADER = np.dtype([("version", "<u8"), ("is_final", "?")])


@dataclass(frozen=True, slots=True)
class SeriesIds:
    """IDs of stored series in ascending order. digest: a hash of them."""

    ids: NDArray[np.uint64]
    digest: bytes

    @property
    def nbytes(self) -> int:
        return self.ids.nbytes


@dataclass(frozen=True, slots=True)
class SeriesSearch:
    """A search among the series that have data points since `points_from` (unix milliseconds).

    limit: a search returns at most one more series. versions: the current result of `read_versions`, or an empty
    mapping to search without the cache. begun_by: if set, series whose first point is later are left out.
    """

    reader: Reader
    cache: TenantCache
    points_from: int
    limit: int
    versions: Mapping[Metric, Version]
    begun_by: int | None = None

    async def find(self, metrics: Sequence[str], conditions: SeriesConditions) -> SeriesIds:
        """Return the series of the metrics with these stored names that satisfy the conditions."""

        def key(version: int) -> Hashable:
            return "series", tuple(metrics), conditions.key, self.limit, version % 2**64

        names = set(metrics)
        versions = [version.series for metric, version in self.versions.items() if metric.name in names]
        if versions and (cached := self.cache.get(key(sum(versions)), SeriesIds)) is not None:
            return cached
        # A resource is stored shortly after its first series, which no condition on resources matches until then.
        is_final = HAS_RESOURCE if conditions.uses_resources else "true"
        answer = await self.reader.raw(
            _IDS.format(is_final=is_final, limit=self.limit + 1, conditions=conditions.sql, has_points=HAS_POINTS),
            output="RowBinary",
            settings=_SETTINGS,
            **conditions.parameters,
            metrics=list(metrics),
            points_from=self.points_from,
        )
        (header,) = np.frombuffer(answer, _HEADER, count=1)
        # The length of the array has less than eight bytes.
        ids = np.frombuffer(answer, "<u8", offset=_HEADER.itemsize + (len(answer) - _HEADER.itemsize) % 8)
        series = SeriesIds(ids, blake2b(ids.tobytes(), digest_size=16).digest())
        if versions and header["is_final"]:
            self.cache.put(key(int(header["version"])), series)
        return series
