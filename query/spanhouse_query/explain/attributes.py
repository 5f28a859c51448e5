"""The instance, version, zone or attribute that separates the affected spans of a finding from the others."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np
from spanhouse_calls.groups import Integers

from spanhouse_query.explain.finding import Finding, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.filters.span_filter import SpanFilter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.analysis.selection import AttributeDifference, compare_attributes
from spanhouse_query.traces.extent import TRACE_ID_IN
from spanhouse_query.traces.sample_plan import Plan

# ClickHouse reads the attributes of a whole granule for each span, so a large store affords few spans.
_SMALL_STORE = 300_000
_SPANS_IN_SMALL_STORE, _SPANS = 200, 30
_MIN_UNAFFECTED = 10
_MIN_DIFFERENCE = 0.4
_MIN_SHARE_IN_SENTENCE = 0.75
_MAX_ATTRIBUTES = 5
_FIELDS = {"service", "operation", "kind", "status"}
# These describe the result of a span, so they differ by definition.
_RESULT = re.compile(r"(^|\.)(error|exception|otel|response)\.|(status|state|code|result|outcome)$|^error$")
# Where several separate equally well, the first is the most probable reason.
_PREFERRED = [
    f'resource."{key}"'
    for key in ("service.version", "service.instance.id", "k8s.pod.name", "host.name", "cloud.availability_zone")
]
_OF_RELEASES = {_PREFERRED[0], "db.query.text", "db.statement"}
_KEY = "cityHash64(trace_id, span_id)"


@dataclass(frozen=True, slots=True)
class Separation:
    """phrase: the best attribute for the end of a sentence, or nothing."""

    attributes: list[AttributeDifference]
    phrase: str = ""


async def separate(context: RequestContext, forest: Forest, finding: Finding, plans: Sequence[Plan]) -> Separation:
    """Compare the affected spans with the others of the window, or with the baseline if nearly all are affected."""
    unaffected = finding.unaffected[forest.in_window[finding.unaffected]]
    is_within_window = len(unaffected) >= max(_MIN_UNAFFECTED, len(finding.affected) // 20)
    if not is_within_window:
        unaffected = finding.unaffected
    if not len(finding.affected) or not len(unaffected):
        return Separation([])
    limit = _SPANS_IN_SMALL_STORE if sum(plan.rows for plan in plans) <= _SMALL_STORE else _SPANS
    affected = _choose(forest, finding.affected, limit)
    unaffected = _choose(forest, unaffected, limit)
    spans = np.concatenate([affected, unaffected])
    keys = np.where(forest.in_window[spans], ~forest.spans.key[spans], forest.spans.key[spans]).tolist()
    periods = " OR ".join(plan.reach_sql for plan in plans if plan.slices)
    compared = SpanFilter(
        f"tenant = {{tenant:String}} AND ({periods}) AND {TRACE_ID_IN} AND {_KEY} IN {{keys:Array(UInt64)}}",
        {"trace_ids": [trace_id.tobytes() for trace_id in forest.spans.trace_id[spans]], "keys": keys},
    )
    selected = SpanFilter(f"{_KEY} IN {{affected:Array(UInt64)}}", {"affected": keys[: len(affected)]})
    comparison = await compare_attributes(context, compared, selected, (len(affected), len(unaffected)), _FIELDS)
    attributes = sorted(filter(_separates, comparison.attributes), key=_rank)[:_MAX_ATTRIBUTES]
    for difference in attributes:
        # Ids of instances and clients change with any restart between the ranges.
        is_comparable = is_within_window or difference.attribute in _OF_RELEASES
        if is_comparable and difference.selected_share >= _MIN_SHARE_IN_SENTENCE:
            return Separation(attributes, _write_phrase(difference, forest.service_of(affected[0]), finding.node))
    return Separation(attributes)


def _choose(forest: Forest, spans: Integers, limit: int) -> Integers:
    """Return random spans, one of each trace."""
    return spans[np.unique(forest.trace[spans], return_index=True)[1]][:limit]


def _separates(difference: AttributeDifference) -> bool:
    is_result = not _of_resource(difference) and _RESULT.search(difference.attribute)
    lead = difference.selected_share - difference.rest_share
    return difference.significant and lead >= _MIN_DIFFERENCE and not is_result


def _rank(difference: AttributeDifference) -> tuple[float, int, bool]:
    preference = _PREFERRED.index(difference.attribute) if difference.attribute in _PREFERRED else len(_PREFERRED)
    return -round(difference.selected_share - difference.rest_share, 1), preference, _of_resource(difference)


def _of_resource(difference: AttributeDifference) -> bool:
    return difference.attribute.startswith("resource.")


def _write_phrase(difference: AttributeDifference, service: str, node: str) -> str:
    name = difference.attribute.removeprefix("resource.").strip('"')
    owner = f" of {shown(service)}" if service != node else ""
    amount = "all" if difference.selected_share == 1 else "most"
    return f"; {amount} affected spans{owner} have {shown(name)} = {shown(difference.value)}"
