"""Handlers of Loki's API that describe the labels of streams, and the fields of the newest records."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import replace
from typing import Any

import orjson
from anyio import to_thread
from pydantic import Field

from spanhouse_query.compat.loki import discovery, syntax
from spanhouse_query.compat.loki.drilldown import parse_log_query
from spanhouse_query.compat.loki.labels import label_of
from spanhouse_query.compat.loki.pairs import EXTRACTED
from spanhouse_query.compat.loki.parameters import LokiLabelsParameters
from spanhouse_query.compat.loki.pipeline import ERROR, ERROR_DETAILS
from spanhouse_query.compat.loki.streams import read_streams
from spanhouse_query.http_api.answers import Answer, Limit
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.logs.records import RecordLimit
from spanhouse_query.store_access.compute_budget import check_deadline, stops_at_deadline

_NUMBER = r"[0-9]+(?:\.[0-9]+)?"
# A field has the first type that all its values have.
_TYPES = {
    "int": re.compile("-?[0-9]{1,19}"),
    "float": re.compile(r"-?[0-9]{1,19}(?:\.[0-9]+)?(?:[eE][+-]?[0-9]{1,3})?"),
    "boolean": re.compile("(?i)true|false"),
    "duration": re.compile(f"0|-?(?:{_NUMBER}(?:[nuµμm]?s|m|h))+"),
    "bytes": re.compile(f"(?i)0|{_NUMBER} ?(?:[kmgtp]i?)?b"),
    "string": re.compile("(?s).*"),
}
# Without this stage, a list has only the message of a JSON line whose text was not stored.
_WHOLE_LINE = parse_log_query('{} | line_format "{{__line__}}"').stages
_LOGFMT_KEY = re.compile(r'(?<!\S)([^\s="]+)=')


class LokiFieldsParameters(LokiLabelsParameters):
    line_limit: RecordLimit = 1000
    limit: Limit | None = Field(None, description="Maximum number of results. Default: `field_limit`.")
    field_limit: Limit = 1000


class LokiFieldValuesParameters(LokiFieldsParameters):
    name: str = Field(description="Name of the field.")


class DetectedLabel(Answer):
    """A label with the number of its values."""

    label: str
    cardinality: int


class DetectedLabels(Answer):
    """The labels of streams."""

    detectedLabels: list[DetectedLabel]


class DetectedField(DetectedLabel):
    """A label of records."""

    type: str = Field(description=f"One of {', '.join(_TYPES)}.")
    parsers: list[str] | None = Field(description="The parsers that extract it, or null if it needs none.")
    jsonPath: list[str] | None = Field(description="The keys that lead to it in a JSON line.")


class DetectedFields(Answer):
    """The fields of the newest records, or the values of one field."""

    fields: list[DetectedField]
    values: list[str]
    limit: int
    warnings: list[str]


async def loki_detected_labels(context: RequestContext, parameters: LokiLabelsParameters) -> DetectedLabels:
    values = _values_by_label(await discovery.read_stream_labels(context, parameters.query, parameters))
    labels = [DetectedLabel(label=name, cardinality=len(values[name])) for name in sorted(values)]
    return DetectedLabels(detectedLabels=labels)


async def loki_detected_fields(context: RequestContext, parameters: LokiFieldsParameters) -> DetectedFields:
    sample, warnings = await _read_sample(context, parameters)
    fields = []
    if times := [int(time) for stream in sample for time, _ in stream["values"]]:
        sampled_range = parameters.model_copy(update={"start": min(times), "end": max(times) + 1})
        streams = await discovery.read_stream_labels(context, parameters.query, sampled_range)
        fields = await to_thread.run_sync(_describe_fields, sample, {ERROR, ERROR_DETAILS}.union(*streams))
    return _answer(parameters, warnings, fields=fields)


async def loki_detected_field_values(context: RequestContext, parameters: LokiFieldValuesParameters) -> DetectedFields:
    sample, warnings = await _read_sample(context, parameters)
    values = {stream["stream"].get(parameters.name, "") for stream in sample}
    return _answer(parameters, warnings, values=sorted(values - {""}))


def _answer(
    parameters: LokiFieldsParameters,
    warnings: list[str],
    fields: Sequence[DetectedField] = (),
    values: Sequence[str] = (),
) -> DetectedFields:
    limit = parameters.limit or parameters.field_limit
    if len(fields or values) > limit:
        warnings = [*warnings, f"only the first {limit:,} results are listed"]
    return DetectedFields(fields=list(fields[:limit]), values=list(values[:limit]), limit=limit, warnings=warnings)


@stops_at_deadline
async def _read_sample(context: RequestContext, parameters: LokiFieldsParameters) -> tuple[list[Any], list[str]]:
    """Return the streams of the newest records after parsing, and warnings."""
    query = parse_log_query(parameters.query)
    if not any(isinstance(stage, syntax.Parser) for stage in query.stages):
        query = replace(query, stages=(*query.stages, syntax.Json(()), syntax.Logfmt((), is_strict=False)))
    query = replace(query, stages=(*query.stages, *_WHOLE_LINE))
    context.reader.time_range = parameters.range
    sample, is_late = await read_streams(context, query, parameters.range, parameters.line_limit, is_descending=True)
    count = sum(len(stream["values"]) for stream in sample)
    if is_late or count == parameters.line_limit:
        return sample, [f"only the newest {count:,} records were read"]
    return sample, []


def _values_by_label(streams: Sequence[Mapping[str, str]]) -> dict[str, set[str]]:
    values: defaultdict[str, set[str]] = defaultdict(set)
    for labels in streams:
        for name, value in labels.items():
            values[name].add(value)
    return values


def _describe_fields(sample: Sequence[Mapping[str, Any]], excluded: Set[str]) -> list[DetectedField]:
    paths: dict[str, list[str]] = {}
    logfmt_labels: set[str] = set()
    for stream in sample:
        check_deadline()
        for _, line in stream["values"]:
            logfmt_labels.update(map(label_of, _LOGFMT_KEY.findall(line)))
            with suppress(orjson.JSONDecodeError, RecursionError):
                paths |= {label_of("_".join(path)): path for path in _json_paths(orjson.loads(line), [])}
    values = _values_by_label([stream["stream"] for stream in sample])
    fields = []
    for name in sorted(values.keys() - excluded):
        spellings = {name, name.removesuffix(EXTRACTED)}
        parsers = [
            parser for parser, labels in (("json", paths.keys()), ("logfmt", logfmt_labels)) if spellings & labels
        ]
        type_ = next(type_ for type_, form in _TYPES.items() if all(map(form.fullmatch, values[name])))
        count, path = len(values[name]), paths.get(name)
        fields.append(DetectedField(label=name, cardinality=count, type=type_, parsers=parsers or None, jsonPath=path))
    return fields


def _json_paths(value: Any, path: list[str]) -> Iterator[list[str]]:
    if isinstance(value, dict):
        for key, member in value.items():
            yield from _json_paths(member, [*path, key])
    else:
        yield path
