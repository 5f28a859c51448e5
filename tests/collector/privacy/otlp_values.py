"""Conversion between Python values and OTLP requests, and the application of rules to them."""

from opentelemetry.proto.common.v1.common_pb2 import AnyValue, KeyValue
from spanhouse_collector.privacy.parser import parse_rules
from spanhouse_collector.privacy.rewriting import Rewriter
from spanhouse_collector.privacy.rules import Rules
from spanhouse_collector.signals import LOGS, TRACES

KEY = b"0123456789abcdef0123456789abcdef"
_FIELDS = {str: "string_value", bool: "bool_value", int: "int_value", float: "double_value", bytes: "bytes_value"}


def encode(value):
    if isinstance(value, dict):
        return AnyValue(kvlist_value={"values": encode_attributes(value)})
    if isinstance(value, (list, tuple)):
        return AnyValue(array_value={"values": list(map(encode, value))})
    return AnyValue() if value is None else AnyValue(**{_FIELDS[type(value)]: value})


def encode_attributes(attributes):
    return [KeyValue(key=key, value=encode(value)) for key, value in attributes.items()]


def decode(message):
    kind = message.WhichOneof("value")
    if kind == "kvlist_value":
        return decode_attributes(message.kvlist_value.values)
    if kind == "array_value":
        return list(map(decode, message.array_value.values))
    return kind and getattr(message, kind)


def decode_attributes(attributes):
    return {attribute.key: decode(attribute.value) for attribute in attributes}


def create_rewriter(rules):
    return Rewriter(Rules(parse_rules(rules, "rules", KEY))) if isinstance(rules, str) else rules


def rewrite(rules, signal, request):
    """Return a request after rules, which are YAML or a `Rewriter`."""
    return signal.request_type.FromString(create_rewriter(rules).rewrite(signal, request.SerializeToString()).body)


def rewrite_span(rules, attributes, name=""):
    span = {"name": name, "attributes": encode_attributes(attributes)}
    request = TRACES.request_type(resource_spans=[{"scope_spans": [{"spans": [span]}]}])
    return rewrite(rules, TRACES, request).resource_spans[0].scope_spans[0].spans[0]


def rewrite_attributes(rules, attributes):
    return decode_attributes(rewrite_span(rules, attributes).attributes)


def rewrite_body(rules, body):
    request = LOGS.request_type(resource_logs=[{"scope_logs": [{"log_records": [{"body": encode(body)}]}]}])
    return decode(rewrite(rules, LOGS, request).resource_logs[0].scope_logs[0].log_records[0].body)
