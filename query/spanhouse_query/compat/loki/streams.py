"""Lists of records with their labels and lines after a pipeline."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import orjson
from anyio import to_thread

from spanhouse_query.compat.loki import syntax
from spanhouse_query.compat.loki.differences import warn_of_missing_parser
from spanhouse_query.compat.loki.labels import (
    SERVICE,
    label_of,
    member_labels,
    record_labels,
    stream_labels,
    without_empty,
)
from spanhouse_query.compat.loki.pairs import EXTRACTED, NO_PAIRS
from spanhouse_query.compat.loki.pipeline import ERROR, ERROR_DETAILS, Pipeline
from spanhouse_query.compat.loki.words import find_requirements
from spanhouse_query.filters import LOG
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.log_filter import build_log_filter
from spanhouse_query.filters.word_index import narrow_search
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.logs.records import LogPosition, StoredLog
from spanhouse_query.logs.spacing import POSITION, at_positions, find_spaced_records
from spanhouse_query.logs.windows import find_records
from spanhouse_query.metrics.series import identity
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.resources import read_resources

_RESULT_COPIES = 8


@dataclass(frozen=True, slots=True)
class _Output:
    """What the stages have made of a record. parsed: see `Pipeline.record_pairs`."""

    line: str
    parsed: Sequence[tuple[str, str]] = ()
    assigned: Sequence[tuple[str, str]] = ()


async def records_within(reader: Reader, query: syntax.LogQuery, time_range: TimeRange) -> Condition:
    """Return the part of a query's condition that the primary key and the index of words answer."""
    services = (matcher.value for matcher in query.selector if (matcher.name, matcher.operator) == (SERVICE, "="))
    where = await build_log_filter(reader, time_range, service=next(services, None))
    indexed_range = TimeRange(where.parameters["from"], where.parameters["to"])
    return await narrow_search(reader, where, indexed_range, find_requirements(query))


async def read_streams(
    context: RequestContext,
    query: syntax.LogQuery,
    time_range: TimeRange,
    limit: int,
    *,
    is_descending: bool,
    interval: int | None = None,
) -> tuple[list[dict[str, Any]], bool]:
    """Return the first records by their labels, and whether the time was over before the search had ended.

    interval: the least time between two records, in nanoseconds.
    """
    reader = context.reader
    within = await records_within(reader, query, time_range)
    pipeline, _ = await Pipeline.prepare(reader, query, within, _outputs_sql)
    where = await pipeline.statement.where(reader)
    if interval:
        page = await find_spaced_records(reader, where, limit, interval, is_descending=is_descending)
    else:
        page = await find_records(reader, where, limit, is_descending=is_descending)
    outputs = {log.key: _Output(log.line or log.body) for log in page.logs}
    if page.logs and pipeline.changes_records:
        outputs = await _read_outputs(reader, query, within, pipeline, page.logs)
    resources = await read_resources(context, {log.resource_id for log in page.logs}, LOG.resources)
    has_members = pipeline.stored.members == "stored"
    unparsed = set(map(label_of, pipeline.stored.unparsed_keys()))
    if unparsed and any(unparsed & member_labels(log) for log in page.logs):
        warn_of_missing_parser()

    def group() -> list[dict[str, Any]]:
        of_resources = {resource_id: stream_labels(resource) for resource_id, resource in resources.items()}
        streams: dict[tuple[tuple[str, str], ...], list[tuple[str, str]]] = {}
        for log in page.logs:
            if output := outputs.get(log.key):  # unless it has just been deleted
                stream = of_resources[log.resource_id] | {SERVICE: log.service}
                hidden = stream.keys() & {"level", "detected_level"}
                record = {
                    name: text
                    for name, text in record_labels(log, has_members=has_members).items()
                    if name not in hidden
                }
                # A body without text, such as a list, is stored as an attribute.
                line = output.line or (record.get("body", "") if pipeline.line.is_stored else "")
                if not pipeline.has_stored_labels:
                    stream, record = {}, {}
                labels = merge_labels(stream, record, dict((*output.parsed, *output.assigned)))
                streams.setdefault(identity(labels), []).append((str(log.ts), line))
        return [{"stream": dict(labels), "values": values} for labels, values in streams.items()]

    return await to_thread.run_sync(group), page.is_late


def merge_labels(stream: Mapping[str, str], record: Mapping[str, str], assigned: Mapping[str, str]) -> dict[str, str]:
    """Join labels. One of a record gets a suffix if its stream has another value."""
    hidden = {name + EXTRACTED: text for name, text in record.items() if stream.get(name, text) != text}
    return without_empty({**record, **hidden, **stream, **assigned})


def _outputs_sql(pipeline: Pipeline) -> str:
    names = {*pipeline.assigned, ERROR, ERROR_DETAILS}
    assigned = ", ".join(f"({pipeline.statement.bind(name)}, {pipeline.value(name)})" for name in sorted(names))
    parsed = pipeline.record_pairs() if pipeline.parsers else NO_PAIRS
    return pipeline.statement.resolve(f"({pipeline.line.listed()}, {parsed}, [{assigned}])")


async def _read_outputs(
    reader: Reader, query: syntax.LogQuery, within: Condition, search: Pipeline, logs: Sequence[StoredLog]
) -> dict[LogPosition, _Output]:
    """Apply the stages to the records of a page, so that templates are expanded only for them."""
    page = at_positions(within, [log.key for log in logs])
    pipeline = Pipeline(query, page, search.stored.keys, is_filtering=False)
    outputs = _outputs_sql(pipeline)
    where = await pipeline.statement.where(reader, outputs)
    settings = {"max_result_bytes": reader.pool.limits.memory // _RESULT_COPIES}
    sql = f"SELECT {POSITION}, {outputs} FROM logs WHERE {where.sql}"
    lines = await reader.json_lines(sql, settings=settings, **where.parameters)
    return await to_thread.run_sync(
        lambda: {LogPosition(*row[:3]): _Output(*row[3]) for row in map(orjson.loads, lines)}
    )
