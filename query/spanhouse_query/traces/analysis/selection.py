"""Endpoint that finds attributes in which selected spans differ from all other spans."""

import math
from collections import defaultdict
from dataclasses import dataclass
from typing import Any

from pydantic import BaseModel, Field
from spanhouse_runtime.units import ceil_div

from spanhouse_query.filters import parse_search
from spanhouse_query.filters.ast import Attribute, Node, names_in
from spanhouse_query.filters.ast import Field as SpanField
from spanhouse_query.filters.fields import OUTCOME
from spanhouse_query.filters.formatting import format_name
from spanhouse_query.filters.nested_values import shown_value
from spanhouse_query.filters.span_filter import SpanFilter, SpanKind, build_span_filter
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.store_access.reader import Meta
from spanhouse_query.thresholds import difference_variance
from spanhouse_query.traces.attribute_sample import MAX_VALUE_LENGTH
from spanhouse_query.traces.resources import read_resources

# Size of each sample: selected spans and the rest, both chosen by a hash of their ids.
_SAMPLE_SIZE = 20_000
_MAX_ATTRIBUTES = 100
_SIGNIFICANCE_LEVEL = 0.01


class SelectionParameters(RangeParameters):
    q: str = Field(description="Filter that selects spans. The rest are those that do not match it.")
    service: str | None = Field(None, description="Compare only spans of this service.")
    operation: str | None = Field(None, description="Compare only spans with this name.")
    kind: SpanKind | None = Field(None, description="Compare only spans of this kind.")


class ShareDifference(BaseModel):
    """Frequency of something among the selected spans or traces, and among the rest."""

    selected: int = Field(description="Number of selected ones that have it, in the sample.")
    rest: int = Field(description="Number of the others that have it, in the sample.")
    selected_share: float = Field(description="Share of the selected ones that have it.")
    rest_share: float = Field(description="Share of the others that have it.")
    p_value: float = Field(description="Probability of such a difference by chance (z-test of two proportions).")
    significant: bool = Field(description="Whether it is below 1 % after correction for the number of comparisons.")


class AttributeDifference(ShareDifference):
    """Frequency of an attribute's value among the selected spans and the rest."""

    attribute: str = Field(description="Name as written in a filter.")
    value: str = Field(description="The first 256 characters.")


class SelectionComparison(BaseModel):
    """Differences between the selected spans and the rest."""

    selected: int = Field(description="Number of spans that match the filter.")
    rest: int
    selected_looked_at: int = Field(description="Size of the sample of selected spans: all, or at most 20,000.")
    rest_looked_at: int
    attributes: list[AttributeDifference] = Field(description="The 100 greatest differences of the shares, sorted.")
    meta: Meta


def sizes_sql(all_spans: SpanFilter, selected: SpanFilter) -> str:
    """Build the SQL query that counts all compared spans and those that the user selected."""
    return f"SELECT count() AS spans, countIf({selected.sql}) AS selected FROM spans_v2 WHERE {all_spans.sql}"


def values_sql(all_spans: SpanFilter, selected: SpanFilter) -> str:
    """Build the SQL query that counts the attribute values of selected spans and of the other spans, in a sample.

    The sample contains every {of_selected}th selected span and every {of_rest}th other span. The result has a row for
    each attribute and value. Attributes have the prefix `span.`, fields have none. Values have a prefix for their type:
    a letter for lists and maps, s for all others. Rows with an empty attribute count all spans of a resource.
    """
    value_start = f"substringUTF8(value, 1, {MAX_VALUE_LENGTH})"
    return f"""
SELECT
    pair.1 AS attribute, pair.2 AS value, resource, countIf(chosen) AS selected, countIf(NOT chosen) AS rest,
    sumIf(selected, attribute = '') OVER () AS all_selected, sumIf(rest, attribute = '') OVER () AS all_rest
FROM
(
    SELECT chosen, pair, if(pair.1 = '', resource_id, 0) AS resource
    FROM
    (
        SELECT
            ({selected.sql}) AS chosen, resource_id,
            arrayConcat(
                arrayMap(
                    (key, value, type) -> (concat('span.', key),
                        if(type IN ('a', 'k'), concat(type, value), concat('s', {value_start}))),
                    mapKeys(attributes)::Array(String), mapValues(attributes),
                    splitByString('', attribute_types::String)),
                [('', ''), ('service', concat('s', service)), ('operation', concat('s', name)),
                 ('kind', concat('s', kind::String)), ('status', concat('s', {OUTCOME}))]) AS pairs
        FROM spans_v2
        WHERE {all_spans.sql} AND cityHash64(span_id) % if(chosen, {{of_selected:UInt64}}, {{of_rest:UInt64}}) = 0
    )
    ARRAY JOIN pairs AS pair
)
GROUP BY pair, resource
ORDER BY attribute != '', abs(selected / {{selected:Float64}} - rest / {{rest:Float64}}) DESC, attribute, value
LIMIT 5000 BY attribute = ''
"""


@dataclass(slots=True)
class _Counts:
    selected: int = 0
    rest: int = 0


async def selection_comparison(context: RequestContext, parameters: SelectionParameters) -> SelectionComparison:
    """Compare all attributes except those that the filter names, because they differ by definition."""
    node = parse_search(parameters.q)
    fields = {name: value for name in ("service", "operation", "kind") if (value := getattr(parameters, name))}
    all_spans = await build_span_filter(context.reader, parameters.range, **fields)
    selection = await build_span_filter(context.reader, parameters.range, node, q=parameters.q)
    bound = {**all_spans.parameters, **selection.parameters}
    (sizes,) = await context.reader.rows(sizes_sql(all_spans, selection), bound)
    counts = sizes["selected"], sizes["spans"] - sizes["selected"]
    return await compare_attributes(context, all_spans, selection, counts, _filtered_names(node) | set(fields))


async def compare_attributes(
    context: RequestContext,
    all_spans: SpanFilter,
    selection: SpanFilter,
    sizes: tuple[int, int],
    excluded_names: set[str],
) -> SelectionComparison:
    """Compare the selected spans among `all_spans` with the rest. sizes: the numbers of both."""
    selected, rest = sizes
    selected_step, rest_step = (max(1, ceil_div(size, _SAMPLE_SIZE)) for size in sizes)
    rows = await context.reader.rows(
        values_sql(all_spans, selection),
        {**all_spans.parameters, **selection.parameters},
        of_selected=selected_step,
        of_rest=rest_step,
        selected=max(1, selected / selected_step),
        rest=max(1, rest / rest_step),
    )
    totals = _Counts(rows[0]["all_selected"], rows[0]["all_rest"]) if rows else _Counts(0, 0)
    counts = await _count_values(context, rows, excluded_names)
    return SelectionComparison(
        selected=selected,
        rest=rest,
        selected_looked_at=totals.selected,
        rest_looked_at=totals.rest,
        attributes=_greatest_differences(counts, totals),
        meta=await context.reader.meta(truncated=len(counts) > _MAX_ATTRIBUTES),
    )


def _filtered_names(node: Node) -> set[str]:
    """Return the names in a filter. Attributes may belong to a span or its resource, so they have both prefixes."""
    names = names_in(node)
    keys = [name.key for name in names if isinstance(name, Attribute)]
    fields = {name.name for name in names if isinstance(name, SpanField)}
    return {*fields, *(f"span.{key}" for key in keys), *(f"resource.{key}" for key in keys)}


async def _count_values(
    context: RequestContext, rows: list[dict[str, Any]], excluded_names: set[str]
) -> dict[tuple[str, str], _Counts]:
    """Count the selected and the other spans for each attribute of spans and resources and each of its values.

    The names of attributes have the prefix `span.` or `resource.`.

    rows: result of the query from `values_sql`.
    excluded_names: names of attributes and fields that are not counted.
    """
    counts: dict[tuple[str, str], _Counts] = defaultdict(_Counts)

    def add(attribute: str, typed_value: str, row: dict[str, Any]) -> None:
        if attribute not in excluded_names:
            total = counts[attribute, shown_value(typed_value)[:MAX_VALUE_LENGTH]]
            total.selected += row["selected"]
            total.rest += row["rest"]

    resource_rows = {row["resource"]: row for row in rows if not row["attribute"]}
    for row in rows:
        if row["attribute"]:
            add(row["attribute"], row["value"], row)
    for resource_id, resource in (await read_resources(context, resource_rows)).items():
        for (key, value), letter in zip(resource.attributes.pairs, resource.attributes.types, strict=True):
            if key != "service.name":
                add(f"resource.{key}", letter + value, resource_rows[resource_id])
    return counts


def _greatest_differences(counts: dict[tuple[str, str], _Counts], totals: _Counts) -> list[AttributeDifference]:
    differences = [
        _difference(attribute, value, count, totals, len(counts)) for (attribute, value), count in counts.items()
    ]
    differences = [difference for difference in differences if difference.selected_share != difference.rest_share]

    def order(difference: AttributeDifference) -> tuple[float, str, str]:
        return -abs(difference.selected_share - difference.rest_share), difference.attribute, difference.value

    return [
        difference.model_copy(update={"attribute": _filter_name(difference.attribute)})
        for difference in sorted(differences, key=order)[:_MAX_ATTRIBUTES]
    ]


def _filter_name(name: str) -> str:
    """Convert the name of a field, or of an attribute such as `span.http.route`, to the syntax of filters."""
    scope, dot, key = name.partition(".")
    return format_name(scope, key) if dot else name


def _difference(attribute: str, value: str, count: _Counts, totals: _Counts, comparisons: int) -> AttributeDifference:
    shares = compare_shares((count.selected, count.rest), (totals.selected, totals.rest), comparisons)
    return AttributeDifference(attribute=attribute, value=value, **vars(shares))


def compare_shares(counts: tuple[int, int], totals: tuple[int, int], comparisons: int) -> ShareDifference:
    """Test one of several comparisons. counts, totals: for the selected spans or traces, and for the rest."""
    p_value = compute_p_value(counts[0], totals[0], counts[1], totals[1])
    return ShareDifference(
        selected=counts[0],
        rest=counts[1],
        selected_share=round(counts[0] / max(1, totals[0]), 4),
        rest_share=round(counts[1] / max(1, totals[1]), 4),
        p_value=p_value,
        significant=p_value * comparisons < _SIGNIFICANCE_LEVEL,
    )


def compute_p_value(successes: int, trials: int, other_successes: int, other_trials: int) -> float:
    """Return the probability that two shares differ so much by chance (two-sided z-test of two proportions)."""
    if not trials or not other_trials:
        return 1.0
    pooled_share = (successes + other_successes) / (trials + other_trials)
    variance = difference_variance(pooled_share, trials, other_trials)
    if variance <= 0:
        return 1.0
    return math.erfc(abs(successes / trials - other_successes / other_trials) / math.sqrt(2 * variance))
