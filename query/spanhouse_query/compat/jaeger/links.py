"""Removal of links without valid ids, for which Jaeger's web page refuses the whole trace.

SDKs record such a link if it has attributes. As in Jaeger, the span gets a warning, and raw traces keep the link.
"""

import base64
from collections.abc import Sequence

from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue

from spanhouse_query.traces.otlp import Encoder
from spanhouse_query.traces.resources import ResourceGroup
from spanhouse_query.traces.stored_spans import Link, StoredSpan, TypedAttributes

LINK_WARNING = "links without valid ids are left out"
_WARNINGS_KEY = "@jaeger@warnings"
_WARNINGS = base64.b64encode(ArrayValue(values=[AnyValue(string_value=LINK_WARNING)]).SerializeToString()).decode()


def valid_links(span: StoredSpan) -> list[Link]:
    return [link for link in span.links if link.trace_id.strip("0") and link.span_id.strip("0")]


def choose_encoder(encoder: Encoder, *, is_raw: bool) -> Encoder:
    """Return an encoder of OTLP that leaves out invalid links, unless raw traces are requested."""

    def encode(groups: Sequence[ResourceGroup]) -> bytes:
        adjusted_groups = [
            (resource, [(scope, [*map(_remove_invalid_links, spans)]) for scope, spans in scopes])
            for resource, scopes in groups
        ]
        return encoder(adjusted_groups)

    return encoder if is_raw else encode


def _remove_invalid_links(span: StoredSpan) -> StoredSpan:
    links = valid_links(span)
    if len(links) == len(span.links):
        return span
    attributes = span.attributes
    if not attributes.typed_value(_WARNINGS_KEY):  # a span from a file of Jaeger can have it
        attributes = TypedAttributes([*attributes.pairs, (_WARNINGS_KEY, _WARNINGS)], attributes.types + "a")
    return span._replace(links=links, attributes=attributes)
