"""Which rows of the rollups a metric of spans or requests counts, and where its labels come from."""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from spanhouse_runtime.units import DAY_NS
from spanhouse_storage.semantics.span_columns import ID_PLACEHOLDER, OTHER_NAMES

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.metrics.clickhouse.matchers import filter_values
from spanhouse_query.metrics.from_spans.connector import ENVIRONMENT_LABELS, list_optional_labels
from spanhouse_query.metrics.from_spans.definitions import SpanMetric
from spanhouse_query.metrics.series.annotations import add_warning
from spanhouse_query.metrics.series.selector import Alternatives, Matcher
from spanhouse_query.services.requests import RequestView
from spanhouse_query.store_access.check_spans import IS_NO_CHECK
from spanhouse_query.store_access.ownership import list_environments, read_ownership
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.roles import read_roles
from spanhouse_query.store_access.time_range import TimeRange

SERVICE_NAMES = ("service", "service_name")
"""The label of the service, and its name in the connector's metrics."""


def _kind_label(kind: str) -> str:
    return f"concat('SPAN_KIND_', upper({kind}))"


# Users' rules and dashboards count SERVER spans as requests, so those within another request get another kind.
_TEMPO_LABELS = {
    "service": "r.service",
    "span_name": "r.operation",
    "span_kind": _kind_label("if(r.kind = 'server' AND NOT r.entry, 'internal', r.kind::String)"),
}
_SPAN_LABELS = _TEMPO_LABELS | {"span_kind": _kind_label("r.kind::String"), "environment": "r.environment"}
_CONNECTOR_LABELS = {"service_name": "r.service", "span_name": "r.operation", "span_kind": _SPAN_LABELS["span_kind"]}
_REQUEST_LABELS = _SPAN_LABELS | {"request": "r.request"}
# A selector can name a request by the regular expression of its route, which only the name of its span has.
_REGEX_SIGNS = ("^", "$", "(?", "([", "(\\", "(.")
_NAME_WITH_REGEX = "if(match(r.request, '^[A-Z]+ /') AND match(r.operation, '[$(^]'), r.operation, r.request)"
# Escapes, classes, repetitions and flags.
_REGEX_SYNTAX = re.compile(r"\\.|\[[^\[\]]*\]|\{[^{}]*\}|\(\?[a-zA-Z]*")


@dataclass(frozen=True, slots=True)
class SpanRows:
    """The SQL refers to the rollups as `r`.

    view: None for the metrics of Tempo and the connector, which count the rows as they are stored.
    labels: SQL by the name of a label.
    """

    view: RequestView | None
    labels: Mapping[str, str]
    where: str = "true"

    @property
    def timed(self) -> str:
        """SQL for the number of durations in a row."""
        return "r.timed_requests" if self.view else "r.requests"


async def select_span_rows(
    context: RequestContext, metric: SpanMetric, alternatives: Alternatives, time_range: TimeRange
) -> SpanRows:
    naming = [matchers for matchers in alternatives if any(map(names_span, matchers))]
    if not metric.is_reserved and not naming:
        return _select_stored_rows(context.reader, metric, alternatives)
    roles = await read_roles(context.reader, time_range, may_be_old=context.is_repeated)
    for matchers in naming:
        await _warn_of_rare_names(context.reader, matchers, roles.over_budget)
    if not metric.is_reserved:
        return _select_stored_rows(context.reader, metric, alternatives)
    await _warn_of_unknown_environments(context, alternatives, time_range)
    service, environment = find_only_service(alternatives), context.reader.environment
    if metric.is_of_requests:
        counts_repeated = all(map(selects_repeated, alternatives))
        view = RequestView(roles, service=service, environment=environment, counts_repeated=counts_repeated)
        has_regex = any(_names_regex_route(matcher) for matchers in alternatives for matcher in matchers)
        labels = _REQUEST_LABELS | {"request": _NAME_WITH_REGEX} if has_regex else _REQUEST_LABELS
        return SpanRows(view, labels, f"r.entry AND {IS_NO_CHECK}")
    # The spans of a sidecar keep its name, unless the selector names the workload for which it stands.
    shows_sidecars = not roles.stand_ins(service or "")
    view = RequestView(
        roles, service=service, environment=environment, shows_sidecars=shows_sidecars, times_streams=True
    )
    return SpanRows(view, _SPAN_LABELS)


def _select_stored_rows(reader: Reader, metric: SpanMetric, alternatives: Alternatives) -> SpanRows:
    where = "r.environment != ''" if reader.environment else "true"  # the reader hides the other environments
    if not metric.is_of_connector:
        return SpanRows(None, _TEMPO_LABELS, where)
    environments = sorted(list_optional_labels(metric, alternatives).intersection(ENVIRONMENT_LABELS))
    return SpanRows(None, _CONNECTOR_LABELS | dict.fromkeys(environments, "r.environment"), where)


def names_span(matcher: Matcher) -> bool:
    """Return whether a matcher selects spans or requests by names that may be beyond a budget."""
    is_name = matcher.value not in (OTHER_NAMES, ".*", ".+") and ID_PLACEHOLDER not in matcher.value
    return matcher.name in ("span_name", "request") and matcher.operator in ("=", "=~") and is_name


def _names_regex_route(matcher: Matcher) -> bool:
    signs = map(re.escape, _REGEX_SIGNS) if "~" in matcher.operator else _REGEX_SIGNS
    return matcher.name == "request" and any(sign in matcher.value for sign in signs)


def selects_repeated(matchers: Iterable[Matcher]) -> bool:
    """Return whether matchers pick out certain spans, which then count even if they repeat another request.

    `span_name="POST /mcp"` does, and so does the kind of a job around a consumer. `span_name=~".+"` does not.
    """
    return any(map(_picks_spans, matchers))


def _picks_spans(matcher: Matcher) -> bool:
    if matcher.name not in ("span_name", "request"):
        return matcher == Matcher("span_kind", "=", "SPAN_KIND_INTERNAL")
    if matcher.operator != "=~":
        return matcher.operator == "="
    # An alternative without a literal letter or digit is meant for all names.
    alternatives = _REGEX_SYNTAX.sub("", matcher.value).split("|")
    return all(any(map(str.isalnum, alternative)) for alternative in alternatives)


async def _warn_of_rare_names(reader: Reader, matchers: Sequence[Matcher], over_budget: Collection[str]) -> None:
    of_service = [matcher for matcher in matchers if matcher.name in SERVICE_NAMES]
    for service in sorted(await filter_values(reader, sorted(over_budget), of_service)):
        add_warning(
            f'the service "{service}" has more span names than its budget, so spans with the selected name may count '
            f"under {ID_PLACEHOLDER} or {OTHER_NAMES}; name its spans after their routes"
        )


async def _warn_of_unknown_environments(
    context: RequestContext, alternatives: Alternatives, time_range: TimeRange
) -> None:
    matchers = (matcher for matchers in alternatives for matcher in matchers)
    names = {item.value for item in matchers if (item.name, item.operator) == ("environment", "=")}
    if not (names := names - {"", OTHER_NAMES}):
        return
    since = max(0, time_range.start // DAY_NS - 1) * DAY_NS
    known = list_environments((await read_ownership(context.reader, since, may_be_old=context.is_repeated)).values())
    for name in sorted(names.difference(known)):
        add_warning(f'no service runs in the environment "{name}"; there are: {", ".join(known[:10]) or "none"}')


def find_only_service(alternatives: Alternatives) -> str | None:
    """Return the service that all alternatives of a selector name, if there is one."""
    services = {
        next((matcher.value for matcher in matchers if (matcher.name, matcher.operator) == ("service", "=")), None)
        for matchers in alternatives
    }
    return services.pop() if len(services) == 1 else None
