"""The instance, version, zone or attribute that separates the affected spans of a finding from the others."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from spanhouse_query.explain.finding import Finding, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.senders import PLACE_KEYS
from spanhouse_query.explain.span_choice import KEY, choose_spans, select_spans, stored_keys
from spanhouse_query.filters.span_filter import SpanFilter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.analysis.selection import AttributeDifference, compare_attributes
from spanhouse_query.traces.sample_plan import Plan

CLIENT_KEYS = r"tenant|customer|account|organization|workspace|user|client[._](id|name|address)|flag|experiment"
"""Parts of the names of attributes that say who sent a request, or with which features."""

PRIVATE_KEYS = rf"(?i:{CLIENT_KEYS}|uid$|mail|phone|card|zip|postal|session|token)"
"""Parts of the names of attributes whose values must not get into notifications."""

RESPONSE_KEYS = r"(^|\.)response[._]"
"""The start of the names of attributes that describe a response, and so an effect."""

_MIN_UNAFFECTED = 10
_MIN_DIFFERENCE = 0.4
_MIN_SHARE_IN_SENTENCE = 0.75
_MAX_ATTRIBUTES = 5
_FIELDS = {"service", "operation", "kind", "status"}
# These describe the result of a span, so they differ by definition.
_RESULT = re.compile(
    rf"(^|\.)(error|exception|otel|profile)\.|{RESPONSE_KEYS}|(status|state|code|result|outcome)$|^error$"
)
# Where several separate equally well, the first is the most probable reason.
_PREFERRED = [f'resource."{key}"' for keys in PLACE_KEYS.values() for key in keys]
# The sentence already names the call, and triggers name the client.
_SAID_ELSEWHERE = re.compile(
    rf"^(db|url|server|net|network|http|rpc)\.|^(?!resource\.).*({CLIENT_KEYS})", re.IGNORECASE
)


@dataclass(frozen=True, slots=True)
class Separation:
    """The attributes that distinguish the affected spans of a finding from the others.

    phrase: the best attribute for the end of a sentence, or nothing.
    """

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
    affected, unaffected = (choose_spans(forest, spans, plans) for spans in (finding.affected, unaffected))
    compared = select_spans(forest, np.concatenate([affected, unaffected]), plans)
    selected = SpanFilter(f"{KEY} IN {{affected:Array(UInt64)}}", {"affected": stored_keys(forest, affected)})
    comparison = await compare_attributes(context, compared, selected, (len(affected), len(unaffected)), _FIELDS)
    attributes = sorted(filter(_separates, comparison.attributes), key=_rank)[:_MAX_ATTRIBUTES]
    for difference in attributes:
        # Ids of instances and clients change with any restart between the ranges.
        is_useful = is_within_window and not _SAID_ELSEWHERE.search(difference.attribute)
        if is_useful and difference.selected_share >= _MIN_SHARE_IN_SENTENCE:
            return Separation(attributes, _write_phrase(difference, forest.service_of(affected[0]), finding.node))
    return Separation(attributes)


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
