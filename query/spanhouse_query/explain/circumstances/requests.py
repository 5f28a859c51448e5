"""The changes of the requests that a service gets: their spread over its instances, and their sizes."""

from collections.abc import Sequence

import numpy as np
from spanhouse_calls.groups import Integers

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.attributes import PRIVATE_KEYS
from spanhouse_query.explain.finding import MIN_FACTOR, Finding, format_number, format_share, is_among, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.senders import Senders
from spanhouse_query.explain.span_choice import choose_spans, select_traces
from spanhouse_query.filters.formatting import format_name
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.sample_plan import Plan
from spanhouse_query.traces.statistics import LIKELY_Z, share_z

_TRACES = 30
# These numbers are no amounts, or repeat the duration.
_NO_AMOUNT = (
    r"(?i:(^|[._])(p?id|port|code|status|offset|tag|partition|version|line|lineno|number|timestamp|duration))$"
    rf"|I[dD]$|^spanhouse\.|{PRIVATE_KEYS}"
)
# Three quarters of the affected traces must have twice the value that three quarters of the others stay below.
_NUMBERS_SQL = """
SELECT service, name, key, quantilesExactIf(0.25, 0.5)(number, is_affected) AS now,
    quantilesExactIf(0.5, 0.75)(number, NOT is_affected) AS usual
FROM
(
    SELECT service, name, key, max(toFloat64OrZero(value)) AS number,
        indexOf({trace_ids:Array(FixedString(16))}, trace_id) <= {affected:UInt32} AS is_affected
    FROM (SELECT trace_id, service, name, attributes FROM spans_v2 WHERE %s)
    ARRAY JOIN mapKeys(attributes) AS key, mapValues(attributes) AS value
    WHERE toFloat64OrNull(value) BETWEEN 0 AND 1e12 AND NOT match(key, {excluded:String})
    GROUP BY service, name, key, trace_id
)
GROUP BY service, name, key
HAVING countIf(is_affected) >= greatest(5, {affected:UInt32} / 2) AND countIf(NOT is_affected) >= 5
    AND now[1] > 2 * usual[2]
ORDER BY service = {node:String} DESC, now[2] / (usual[1] + 1) DESC, key LIMIT 1
"""


def find_uneven_load(forest: Forest, senders: Senders, service: str) -> list[Evidence]:
    """Return the busiest instance, if it gets a much greater share of the calls than any did in the baseline."""
    places, instance = senders.locate("instance")
    of_service = np.isin(instance, [number for number, place in enumerate(places) if place.service == service])
    is_call = of_service & (forest.entry == np.arange(len(instance))) & forest.is_sampled
    before, after = (
        _count_calls(instance[flags], forest.spans.start[flags])
        for flags in (is_call & ~forest.in_window, is_call & forest.in_window)
    )
    z = share_z(int(before.max()), int(before.sum()), int(after.max()), int(after.sum()))
    usual, share = (calls.max() / max(int(calls.sum()), 1) for calls in (before, after))
    if z < LIKELY_Z or share < MIN_FACTOR * usual:
        return []
    place, working, all_before = places[after.argmax()], np.count_nonzero(after), np.count_nonzero(before)
    idle = f"; only {working} of {all_before} instances got any" if working < all_before else ""
    text = (
        f"The instance {shown(place.value)} gets {format_share(share)} of the calls to {shown(service)} "
        f"instead of at most {format_share(usual)}{idle}."
    )
    q = f"{is_among('service', [service])} and {is_among(format_name('resource', place.attribute), [place.value])}"
    return [Evidence(type="load", text=text, z=z, before=usual, after=share, q=q)]


def _count_calls(instance: Integers, start: Integers) -> Integers:
    """Count the calls of each instance while the busiest one ran. Instances that replace each other share no load."""
    if not len(instance):
        return np.zeros(1, np.int64)
    of_busiest = start[instance == np.bincount(instance).argmax()]
    return np.bincount(instance[(of_busiest.min() <= start) & (start <= of_busiest.max())])


async def find_greater_numbers(
    reader: Reader, forest: Forest, finding: Finding, plans: Sequence[Plan]
) -> list[Evidence]:
    """Return the numeric attribute, on any span, that is most clearly greater in the affected traces."""
    affected, others = (choose_spans(forest, own, plans)[:_TRACES] for own in (finding.affected, finding.unaffected))
    if not len(affected) or not len(others):
        return []
    where = select_traces(forest, np.concatenate([affected, others]), plans)
    parameters = {**where.parameters, "affected": len(affected), "excluded": _NO_AMOUNT, "node": finding.node}
    return [
        Evidence(
            type="attribute",
            text=f"In the affected traces, {shown(row['key'])} of {shown(row['name'])} in {shown(row['service'])} "
            f"is typically {format_number(row['now'][1])} instead of {format_number(row['usual'][0])}.",
            z=0,
            q=f"{is_among('service', [row['service']])} and {format_name('span', row['key'])} >= {row['now'][0]:.15g}",
        )
        for row in await reader.few_rows(_NUMBERS_SQL % where.sql, parameters)
    ]
