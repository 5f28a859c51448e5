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
    most = _SPANS_IN_SMALL_STORE if sum(plan.rows for plan in plans) <= _SMALL_STORE else _SPANS
    affected, unaffected = (_choose(forest, spans, most) for spans in (finding.affected, unaffected))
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
    # Ids of instances and clients change with any restart between the ranges.
    named = (own for own in attributes if is_within_window or own.attribute in _OF_RELEASES)
    best = next((own for own in named if own.selected_share >= _MIN_SHARE_IN_SENTENCE), None)
    return Separation(attributes, _write_phrase(best, forest.service_of(affected[0]), finding.node) if best else "")


def _choose(forest: Forest, spans: Integers, most: int) -> Integers:
    """Return random spans, one of each trace."""
    return spans[np.unique(forest.trace[spans], return_index=True)[1]][:most]


def _separates(own: AttributeDifference) -> bool:
    is_result = not _of_resource(own) and _RESULT.search(own.attribute)
    return own.significant and own.selected_share - own.rest_share >= _MIN_DIFFERENCE and not is_result


def _rank(own: AttributeDifference) -> tuple[float, int, bool]:
    preference = _PREFERRED.index(own.attribute) if own.attribute in _PREFERRED else len(_PREFERRED)
    return -round(own.selected_share - own.rest_share, 1), preference, _of_resource(own)


def _of_resource(own: AttributeDifference) -> bool:
    return own.attribute.startswith("resource.")


def _write_phrase(own: AttributeDifference, service: str, node: str) -> str:
    name = own.attribute.removeprefix("resource.").strip('"')
    owner = f" of {shown(service)}" if service != node else ""
    amount = "all" if own.selected_share == 1 else "most"
    return f"; {amount} affected spans{owner} have {shown(name)} = {shown(own.value)}"
