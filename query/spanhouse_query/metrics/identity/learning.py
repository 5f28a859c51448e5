"""Learning of the identities of a tenant's resources.

A process examines the history once, so that labels do not depend on the range of a query. From then on, it only
examines the recent resources.
"""

from dataclasses import dataclass

from spanhouse_query.metrics.identity.collisions import find_collisions
from spanhouse_query.metrics.identity.evidence import Evidence, choose_keys, read_evidence, store_evidence
from spanhouse_query.metrics.identity.identities import Identities
from spanhouse_query.metrics.identity.recent_resources import RecentResources, read_recent_resources
from spanhouse_query.metrics.identity.target_labels import find_replicated_jobs
from spanhouse_query.metrics.identity.traits import read_traits
from spanhouse_query.store_access.query_cache import TenantCache
from spanhouse_query.store_access.reader import Reader

# With more resources, new ones arrive so often that most queries would have to wait for a refresh.
_FEW_RESOURCES = 5_000
# Older resources would delay the first query too much. The stored evidence usually covers them.
_START_OF_HISTORY = """
SELECT toUnixTimestamp64Milli(max(last_seen)) AS start
FROM (SELECT last_seen FROM resources WHERE tenant = {tenant:String} ORDER BY last_seen DESC LIMIT 1 OFFSET 100000)
"""
_KEY = "progress of identities"


@dataclass(frozen=True, slots=True)
class _Progress:
    """active_since: the resources that have sent no data since this time in unix milliseconds are examined."""

    active_since: int
    replicated_jobs: frozenset[str]
    evidence: Evidence


async def read_identities(reader: Reader, *, may_refresh: bool = False) -> Identities:
    """Return the identities, which can be 15 seconds old. may_refresh: update them first, if that is cheap."""
    reader = reader.unfiltered  # a series has the same labels, whatever is selected
    cache = reader.cache
    recent = await read_recent_resources(reader, cache)
    if may_refresh and recent.total <= _FEW_RESOURCES:
        recent = await read_recent_resources(reader, cache, refreshes=True)
    return await cache.read("identities", lambda: _update(reader, cache, recent), version=recent.version)


async def _update(reader: Reader, cache: TenantCache, recent: RecentResources) -> Identities:
    earlier = cache.get(_KEY, _Progress) or _Progress(0, frozenset(), frozenset())
    jobs = earlier.replicated_jobs | await find_replicated_jobs(reader, earlier.active_since)
    if earlier.active_since:
        starts = [earlier.active_since]
    else:
        # With the labels that recent resources need, the history has few rivals whose series must be read.
        starts = [recent.active_since, await _find_start_of_history(reader)]

    stored = await read_evidence(reader)
    evidence = stored | earlier.evidence
    evidence |= await read_traits(reader, evidence, starts[0])
    for start in starts:
        while new := await find_collisions(reader, Identities(jobs, choose_keys(evidence)), start) - evidence:
            evidence |= new | await read_traits(reader, new, await _find_start_of_history(reader))
        if evidence != stored:
            await store_evidence(reader, evidence - stored)
            stored = evidence
    cache.put(_KEY, _Progress(recent.active_since, jobs, evidence))
    return Identities(jobs, choose_keys(evidence))


async def _find_start_of_history(reader: Reader) -> int:
    (row,) = await reader.few_rows(_START_OF_HISTORY, {})
    return int(row["start"])
