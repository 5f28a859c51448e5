"""The changes of state that may have set off the first cause: a release, a flag, a client, or more traffic."""

import re
from collections.abc import Sequence
from typing import Literal

import numpy as np
from spanhouse_calls.groups import Integers
from spanhouse_storage.semantics.conventions import FLAG_VARIANT

from spanhouse_query.explain.answer import Trigger
from spanhouse_query.explain.attributes import CLIENT_KEYS, RESPONSE_KEYS
from spanhouse_query.explain.finding import filter_of, format_share, is_among, most_frequent, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.ranking import Suspect
from spanhouse_query.explain.span_choice import choose_spans, select_traces
from spanhouse_query.explain.trace_comparison import Changes
from spanhouse_query.filters.formatting import format_name
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.sample_plan import Plan
from spanhouse_query.traces.statistics import LIKELY_Z, share_z

_MIN_LEAD = 0.2
_MIN_FACTOR = 4
_MAX_RELEASES = 5
_MIN_OTHERS = 10
_FLAG = "the flag "
_FLAG_RESULTS = ", ".join(f"event.attributes['{key}']" for key in (*FLAG_VARIANT, "feature_flag.result.value"))
_SECRET = re.compile(r"token|secret|password|cookie|session|authorization", re.IGNORECASE)
_FEATURE = re.compile(r"flag|experiment", re.IGNORECASE)
_PERSON = re.compile(r"user|client|customer|mail|address", re.IGNORECASE)
_TENANT = re.compile(r"(tenant|organization|workspace)([._-]?id)?$|(account|customer)[._-]?id$", re.IGNORECASE)

# The conventions have had three names for the result of a flag.
_SHARED_SQL = f"""
SELECT pair.1 AS name, pair.2 AS value, any(service) AS sender,
    uniqExactIf(trace_id, role = 0) AS affected,
    [uniqExactIf(trace_id, role = 1), uniqExactIf(trace_id, role = 2)] AS others
FROM
(
    SELECT trace_id, service, {{roles:Array(UInt8)}}[indexOf({{trace_ids:Array(FixedString(16))}}, trace_id)] AS role,
        arrayConcat(
            arrayFilter(pair -> match(pair.1, {{keys:String}}),
                arrayZip(mapKeys(attributes)::Array(String), mapValues(attributes))),
            arrayMap(
                event -> (concat('{_FLAG}', event.attributes['feature_flag.key']), arrayFirst(result -> result != '', [
                    {_FLAG_RESULTS}])),
                arrayFilter(event -> event.attributes['feature_flag.key'] != '', events))) AS pairs
    FROM spans_v2 WHERE %s
)
ARRAY JOIN pairs AS pair
GROUP BY pair HAVING affected > 1 AND value != ''
ORDER BY affected DESC, name, value LIMIT 1000
"""


async def list_triggers(
    context: RequestContext,
    changes: Changes,
    suspects: Sequence[Suspect],
    releases: Sequence[Trigger],
    plans: Sequence[Plan],
) -> list[Trigger]:
    """Return the release of the first suspect, a surge, what the affected traces share, and other releases."""
    forest, surge = changes.forest, changes.surge
    node = suspects[0].node if suspects else ""
    triggers = [release for release in releases if release.service == node]
    shared = None
    if surge:
        triggers.append(surge.trigger)
        shared = await _find_shared(context, forest, surge.requests, surge.usual_requests, plans, "these")
    finding = next((own for suspect in suspects[:1] for own in suspect.findings if len(own.affected)), None)
    if finding and not shared:
        shared = await _find_shared(context, forest, finding.affected, finding.unaffected, plans, "the affected")
    others = [release for release in releases if release.service != node]
    return [*triggers, *filter(None, [shared]), *others[:_MAX_RELEASES]]


async def _find_shared(
    context: RequestContext, forest: Forest, affected: Integers, others: Integers, plans: Sequence[Plan], which: str
) -> Trigger | None:
    """Return the flag, tenant or client that is much more common in some traces, on any of their spans.

    They are compared with the others of the window, and with those of the baseline.
    """
    others = others[~np.isin(forest.trace[others], forest.trace[affected])]
    # Other operations have other clients and flags.
    operation = forest.operation[forest.request]
    main = most_frequent(operation[affected])
    affected, others = (spans[operation[spans] == main] for spans in (affected, others))
    in_window = forest.in_window[others]
    groups = [choose_spans(forest, spans, plans) for spans in (affected, others[in_window], others[~in_window])]
    if not len(others):
        return None
    sizes = [len(spans) for spans in groups]
    where = select_traces(forest, np.concatenate(groups), plans)
    roles = np.repeat(range(len(groups)), sizes).tolist()
    rows = await context.reader.rows(_SHARED_SQL % where.sql, where.parameters, roles=roles, keys=f"(?i){CLIENT_KEYS}")
    best, trigger = LIKELY_Z, None
    for row in rows:
        share, type_ = row["affected"] / sizes[0], _classify(row["name"])
        # A new flag can harm some requests. A value that the unaffected ones have too may come from a new proxy.
        is_common = type_ != "flag" and sizes[1] >= _MIN_OTHERS and 2 * row["others"][0] >= share * sizes[1]
        is_secret = type_ != "flag" and _SECRET.search(row["name"])
        if is_common or is_secret or re.search(RESPONSE_KEYS, row["name"]):
            continue
        for hits, size, label in zip(row["others"], sizes[1:], ("of the others", "before"), strict=True):
            usual, z = hits / max(size, 1), share_z(hits, size, row["affected"], sizes[0])
            if z > best and share >= max(usual + _MIN_LEAD, _MIN_FACTOR * usual):
                text = (
                    f"{format_share(share)} of {which} traces have {shown(row['name'])} = {shown(row['value'])}, "
                    f"against {format_share(usual)} {label}."
                )
                has_value = is_among(format_name("span", row["name"]), [row["value"]])
                q = filter_of(forest, affected) if row["name"].startswith(_FLAG) else has_value  # flags are in events
                best, trigger = z, Trigger(type=type_, text=text, service=row["sender"], q=q)
    return trigger


def _classify(name: str) -> Literal["flag", "tenant", "client"]:
    if name.startswith(_FLAG) or (_FEATURE.search(name) and not _PERSON.search(name) and not _SECRET.search(name)):
        return "flag"
    return "tenant" if _TENANT.search(name) else "client"
