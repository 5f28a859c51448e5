"""Findings about the names of spans and the attributes that identify a service."""

from collections import defaultdict
from collections.abc import Collection, Iterator

from spanhouse_query.instrumentation.findings import FindingType, Occurrence
from spanhouse_query.instrumentation.sample import Sample
from spanhouse_query.traces.analysis.tree import Span
from spanhouse_query.traces.steps import ID

# A few different numbers are versions of an API, or constants.
_MIN_NAMES = 5
_MAX_NAME_LENGTH = 300
_TEXTS: dict[FindingType, str] = {
    "missing_service_name": "Spans have no service.name, so different programs appear as one service.",
    "missing_version": "Spans have no service.version, so Spanhouse cannot mark or compare releases.",
    "missing_environment": "Spans have no deployment.environment.name, so you cannot tell production from tests.",
}


def find_missing_attributes(sample: Sample) -> Iterator[Occurrence]:
    for trace, span in sample.spans():
        resource = sample.resource(span)
        has_name = span.service.partition(":")[0].rpartition("/")[2] != "unknown_service"
        for type_, is_set in zip(_TEXTS, (has_name, resource.has_version, resource.has_environment), strict=True):
            if not is_set:
                yield Occurrence(type_, span.service, trace.id, span.id, _TEXTS[type_])


def find_ids_in_names(sample: Sample) -> Iterator[Occurrence]:
    names = {span.operation for _, span in sample.spans()}
    patterns = {name: ID.subn("{id}", name[:_MAX_NAME_LENGTH]) for name in names}
    groups: defaultdict[tuple[str, str], list[tuple[str, Span]]] = defaultdict(list)
    for trace, span in sample.spans():
        pattern, ids = patterns[span.operation]
        if ids:
            groups[span.service, pattern].append((trace.id, span))
    for (service, pattern), spans in groups.items():
        if (count := len({span.operation for _, span in spans})) >= _MIN_NAMES:
            trace_id, span = spans[0]
            text = f'{count:,} span names have the form "{pattern}". Each one counts as a separate operation.'
            yield Occurrence("ids_in_names", service, trace_id, span.id, text, subject=pattern, spans=len(spans))


def find_too_many_names(sample: Sample, over_budget: Collection[str]) -> Iterator[Occurrence]:
    text = "The service has exceeded its budget of span names. Rare ones count together, under (id) or (other)."
    for trace, span in sample.spans():
        if span.service in over_budget:
            yield Occurrence("too_many_names", span.service, trace.id, span.id, text)
