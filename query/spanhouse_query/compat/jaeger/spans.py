"""Search for single spans, in pages. As in Jaeger, the latest start comes first, and then the lowest ids."""

import re
from collections.abc import Sequence

import orjson
from anyio import to_thread
from spanhouse_storage.semantics.span_columns import START_NS
from starlette.responses import Response

from spanhouse_query.compat.jaeger.links import choose_encoder
from spanhouse_query.compat.jaeger.parameters import DEFAULT_TRACES, MAX_TRACES, FindSpansParameters
from spanhouse_query.compat.jaeger.search import searched_range
from spanhouse_query.compat.jaeger.structured_filter import parse_filter
from spanhouse_query.filters.span_filter import build_span_filter
from spanhouse_query.http_api.cursor import checked_number, decode_cursor, encode_cursor, hash_parameters
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.problems import not_implemented
from spanhouse_query.store_access.time_range import MAX_INT64
from spanhouse_query.traces.otlp_json import encode_json
from spanhouse_query.traces.resources import read_span_resources
from spanhouse_query.traces.stored_spans import StoredSpan, read_first_spans

_POSITION = f"(-({START_NS}), trace_id, span_id)"
_FIRST_POSITION = (-MAX_INT64, "0" * 32, "0" * 16)
_IN_PAGE = f"""{START_NS} >= {{from:Int64}} AND {_POSITION} > (
    {{after_key:Int64}},
    unhex({{after_trace_id:String}})::FixedString(16),
    unhex({{after_span_id:String}})::FixedString(8))"""


async def jaeger_find_spans(context: RequestContext, query: FindSpansParameters) -> Response:
    if query.order_by:
        raise not_implemented("query.orderBy is not supported; the latest spans come first")
    time_range = searched_range(context, query)
    condition = parse_filter(query.filter) if query.filter else None
    where = await build_span_filter(context.reader, time_range, condition, or_started=True)
    digest = hash_parameters(query.model_dump(include={"start", "end", "filter"}))
    after = decode_cursor(query.page_token, digest, _position) if query.page_token else _position(*_FIRST_POSITION)
    page_size = min(query.page_size or DEFAULT_TRACES, MAX_TRACES)
    spans = await read_first_spans(
        context, f"{where.sql} AND {_IN_PAGE}", _POSITION, page_size + 1, where.parameters | after
    )
    page = spans[:page_size]
    answer: dict[str, object] = {"spans": {"resourceSpans": orjson.Fragment(await _encode(context, page))}}
    if len(spans) > page_size:
        answer["nextPageToken"] = encode_cursor([-page[-1].ts, page[-1].trace_id, page[-1].span_id], digest)
    return Response(orjson.dumps({"result": answer}), media_type="application/json")


def _position(key: int, trace_id: str, span_id: str) -> dict[str, object]:
    """Return the SQL parameters for the position after which a page begins. Raises ValueError and TypeError."""
    if not re.fullmatch("[0-9a-f]{32}", trace_id) or not re.fullmatch("[0-9a-f]{16}", span_id):
        raise ValueError("no ids of a span")
    return {"after_key": checked_number(key), "after_trace_id": trace_id, "after_span_id": span_id}


async def _encode(context: RequestContext, spans: Sequence[StoredSpan]) -> bytes:
    """Encode spans as a JSON array of OTLP. Each has its own copy of its resource, so that their order stays."""
    resources = await read_span_resources(context, spans)
    groups = [(resources[span.resource_id], [(span.scope, [span])]) for span in spans]
    encode = choose_encoder(encode_json, is_raw=False)
    return await to_thread.run_sync(lambda: b"[%b]" % b",".join(encode([group]) for group in groups))
