"""A sample of a tenant's recent data as OTLP requests, to which privacy rules can be applied as at ingest."""

import json
from collections.abc import Iterator, Sequence
from typing import Any, Literal, NamedTuple

import orjson
from anyio import to_thread
from spanhouse_collector.privacy.rewriting import Rewriter
from spanhouse_collector.privacy.schema import list_fields
from spanhouse_collector.signals import LOGS, METRICS, TRACES, OtlpSignal
from spanhouse_query.filters.nested_values import plain_value
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.traces.otlp_protobuf import key_values
from spanhouse_query.traces.resources import StoredResource, read_resources
from spanhouse_query.traces.stored_spans import TypedAttributes
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS

type Place = Literal["span", "log", "metric", "resource"]
type Values = dict[tuple[Place, str], list[str]]
"""Values as text, by their place and the name that rules use for them."""

_MAX_ITEMS = 500
_MAX_BYTES = 2 << 20
# Each combination of a service and attribute names gets an item before any gets a second, so that rare ones are found.
_SHAPE = "cityHash64(service, mapKeys(attributes))"
_FIRST = """ORDER BY row_number() OVER (PARTITION BY %s ORDER BY cityHash64({identity})), cityHash64({identity})
LIMIT 1 BY {identity} LIMIT {{limit:UInt32}}"""
_RECENT = "tenant = {{tenant:String}} AND {time} >= fromUnixTimestamp64Nano({{start:Int64}}, 'UTC')"
# Only ids are sorted, because sorting whole items takes ten times as long as reading them.
_SQL = f"""
SELECT resource_id, service, scope_name, attributes, attribute_types, {{columns}}
FROM {{table}}
PREWHERE {_RECENT} AND ({{time}}, {{identity}}) IN (
    SELECT {{time}}, {{identity}}
    FROM (SELECT {{time}}, {{identity}}, {_SHAPE} AS shape FROM {{table}} WHERE {_RECENT} LIMIT 50000)
    {_FIRST % "shape"})
{_FIRST % _SHAPE}
"""  # noqa: S608 - only constants are interpolated
_LOG_COLUMNS = "body, severity, severity_text, event_name, message_key, level_key, first_member"
_STATEMENTS = {
    TRACES: _SQL.format(
        table="spans_v2", columns="name, status_message, events, links", time="ts", identity="trace_id, span_id"
    ),
    LOGS: _SQL.format(table="logs", columns=_LOG_COLUMNS, time="ts", identity="arrived, position"),
    METRICS: _SQL.format(table="metric_series", columns="metric", time="last_seen", identity="metric, series"),
}
PLACES: dict[OtlpSignal, Place] = {TRACES: "span", LOGS: "log", METRICS: "metric"}


class Item(NamedTuple):
    """A span, a log record or a series of a metric. body: a request with only this item."""

    signal: OtlpSignal
    body: bytes

    def rewrite(self, rewriters: Sequence[Rewriter]) -> Item | None:
        """Return the item after some lists of rules, or None if they drop it."""
        body = self.body
        for rewriter in rewriters:
            rewritten = rewriter.rewrite(self.signal, body)
            if rewritten.has_fewer_items:
                return None
            body = rewritten.body
        return Item(self.signal, body)

    def list_values(self) -> Values:
        values: Values = {}
        for place, name, text in _walk(self.signal.request_type.FromString(self.body), PLACES[self.signal]):
            values.setdefault((place, name), []).append(text)
        return values


async def read_sample(context: RequestContext) -> list[Item]:
    """Return up to 500 items of each signal, from the last minutes or at most the last day."""
    reader, items = context.reader, []
    for signal, sql in _STATEMENTS.items():
        for window in (5 * MINUTE_NS, HOUR_NS, DAY_NS):
            lines = await reader.json_lines(sql, start=reader.now - window, limit=_MAX_ITEMS)
            if len(lines) == _MAX_ITEMS:
                break
        rows = await to_thread.run_sync(list, map(orjson.loads, lines))
        table = "log_resources" if signal is LOGS else "resources"
        resources = await read_resources(context, {row[0] for row in rows}, table)
        items += await to_thread.run_sync(_create_items, signal, rows, resources)
    return items


def _create_items(signal: OtlpSignal, rows: Sequence[Any], resources: dict[int, StoredResource]) -> list[Item]:
    items, size = [], 0
    for resource_id, service, scope_name, pairs, types, *columns in rows:
        request: Any = signal.request_type()
        # A new resource is stored after its items, and has only a name until then.
        name = TypedAttributes([("service.name", service)], "s")
        stored = resources[resource_id]
        resource = {"attributes": key_values(stored.attributes if stored.service else name)}
        scope, attributes = {"name": scope_name}, key_values(TypedAttributes(pairs, types))
        if signal is TRACES:
            spans = [_span(attributes, *columns)]
            request.resource_spans.add(resource=resource).scope_spans.add(scope=scope, spans=spans)
        elif signal is LOGS:
            records = [_record(attributes, types, columns)]
            request.resource_logs.add(resource=resource).scope_logs.add(scope=scope, log_records=records)
        else:
            metrics = [{"name": columns[0], "gauge": {"data_points": [{"attributes": attributes, "as_int": 0}]}}]
            request.resource_metrics.add(resource=resource).scope_metrics.add(scope=scope, metrics=metrics)
        items.append(Item(signal, request.SerializeToString()))
        size += len(items[-1].body)
        if size > _MAX_BYTES:
            break
    return items


def _span(attributes: list[Any], name: str, status_message: str, events: list[Any], links: list[Any]) -> dict[str, Any]:
    return {
        "name": name,
        "attributes": attributes,
        "status": {"message": status_message},
        "events": [{"name": event[1], "attributes": key_values(TypedAttributes(*event[2:4]))} for event in events],
        "links": [{"attributes": key_values(TypedAttributes(*link[3:5]))} for link in links],
    }


def _record(attributes: list[Any], types: str, columns: Sequence[Any]) -> dict[str, Any]:
    body, severity, severity_text, event_name, message_key, level_key, first_member = columns
    # Ingest applies the rules before it takes the message and the severity from a line.
    if message_key:
        members = {}
        for member, letter in zip(attributes[first_member:], types[first_member:], strict=True):
            value = plain_value(member.value)
            members[member.key] = orjson.Fragment(value) if letter == "j" else value
        level = {level_key: severity_text} if level_key else {}
        body = orjson.dumps({message_key: body, **level, **members}).decode()
    record = {"body": {"string_value": body}, "attributes": attributes, "event_name": event_name}
    return record if level_key else {**record, "severity_number": severity, "severity_text": severity_text}


def _walk(message: Any, place: Place) -> Iterator[tuple[Place, str, str]]:
    for field in list_fields()[message.DESCRIPTOR.name]:
        value = getattr(message, field.name)
        if field.kind == "attributes":
            for attribute in value:
                yield from _flatten(place, attribute.key, plain_value(attribute.value))
        elif field.kind == "body":
            yield from _flatten(place, "body", plain_value(value))
        elif field.kind == "text" and value:
            yield place, field.target, str(value)
        elif field.kind == "message" and (field.is_repeated or message.HasField(field.name)):
            for child in value if field.is_repeated else [value]:
                yield from _walk(child, "resource" if field.name == "resource" else place)


def _flatten(place: Place, name: str, value: Any) -> Iterator[tuple[Place, str, str]]:
    if isinstance(value, dict):
        for key, member in value.items():
            yield from _flatten(place, f"{name}.{key}", member)
    elif isinstance(value, list):
        for member in value:
            yield from _flatten(place, name, member)
    elif value is not None:
        yield place, name, value if isinstance(value, str) else json.dumps(value)
